package config

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// AddTrees adds trees to the settings file, with what Tree.Settings lists. Everything else in the
// file stays as it is. Nothing is written if the new settings are not valid.
func AddTrees(dataDir string, trees []Tree) error {
	file, err := filepath.EvalSymlinks(Path(dataDir))
	if err != nil {
		return err
	}
	return editFile(file, func(old []byte) ([]byte, error) {
		text, err := withTrees(old, trees)
		if err != nil {
			return nil, err
		}
		_, _, err = Check(text, file, dataDir, Source{})
		return text, err
	})
}

// withTrees puts the trees before the first one, because the end of a list is hard to find among comments.
func withTrees(file []byte, trees []Tree) ([]byte, error) {
	text, doc, err := document(file)
	if err != nil {
		return nil, err
	}
	_, list := find(doc, "trees")
	if list == nil || list.Kind != yaml.SequenceNode || list.Style&yaml.FlowStyle != 0 {
		return nil, errors.New("`trees` is not a list with one tree below the other")
	}
	indent := strings.Repeat(" ", list.Column-1)
	var added []string
	for _, t := range trees {
		added = append(added, indent+"- name: "+quote(t.Name))
		for _, line := range t.Settings() {
			added = append(added, indent+"  "+line)
		}
	}
	return []byte(strings.Join(slices.Insert(strings.Split(text, "\n"), list.Line-1, added...), "\n")), nil
}
