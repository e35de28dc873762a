package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// SetPreset gives a tree another preset in the settings file of a data directory, and adds
// patterns to what the tree ignores. Everything else in the file stays as it is. If the
// file cannot be changed, the error says what to write by hand.
func SetPreset(dataDir, tree, preset string, ignore []string) error {
	err := editFile(Path(dataDir), func(text []byte) ([]byte, error) { return withPreset(text, tree, preset, ignore) })
	if err != nil {
		byHand := "preset: " + preset
		if len(ignore) > 0 {
			byHand += ", and add to `ignore`: " + strings.Join(lists.Map(ignore, quote), ", ")
		}
		return fmt.Errorf("%s cannot be changed (%w); write this there by hand, for tree %s: %s", Path(dataDir), err, tree, byHand)
	}
	return nil
}

// withPreset returns the text of a settings file with another preset for one tree.
func withPreset(file []byte, tree, preset string, ignore []string) ([]byte, error) {
	want, err := Parse(file)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(want.Trees, func(t Tree) bool { return t.Name == tree })
	if i < 0 {
		return nil, fmt.Errorf("it has no tree %s", tree)
	}
	text, doc, err := editable(file)
	if err != nil {
		return nil, err
	}
	_, trees := find(doc, "trees")
	if trees == nil || i >= len(trees.Content) || trees.Content[i].Style&yaml.FlowStyle != 0 {
		return nil, errUnusual
	}
	node, t, known := trees.Content[i], &want.Trees[i], len(want.Trees[i].Ignore)
	t.Preset, t.Ignore = preset, append(t.Ignore, ignore...)
	e := editor{lines: strings.Split(text, "\n")}
	if len(ignore) > 0 && !e.extend(node, "ignore", t.Ignore, known) {
		e.lines = slices.Insert(e.lines, lastLine(node), blockList("ignore", ignore, strings.Repeat(" ", node.Column-1)))
	}
	return rewrite([]byte(strings.Join(e.lines, "\n")), want, "", func(e *editor, doc *yaml.Node) {
		e.set(keyRef{tree: i}.group(doc), []string{"preset"}, quote(preset))
	})
}

var errUnusual = errors.New("its form is unusual")
