package config

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gatesync/gatesync/internal/base/lists"
)

const sshTargetsKey = "ssh_targets"

// AddSSHTargets adds entries to ssh_targets in the settings file of a data directory,
// and creates the key if it is missing. Everything else in the file stays as it is. If
// the file cannot be changed, the error says what to add by hand.
func AddSSHTargets(dataDir string, entries []string) error {
	err := editFile(Path(dataDir), func(text []byte) ([]byte, error) { return withSSHTargets(text, entries) })
	if err != nil {
		return fmt.Errorf("%s cannot be changed (%w); add this to it by hand: %s: [%s]",
			Path(dataDir), err, sshTargetsKey, strings.Join(lists.Map(entries, quote), ", "))
	}
	return nil
}

// withSSHTargets returns the text of a settings file with more entries in ssh_targets.
func withSSHTargets(file []byte, entries []string) ([]byte, error) {
	want, err := Parse(file)
	if err != nil {
		return nil, err
	}
	old := want.SSHTargets
	want.SSHTargets = lists.AppendNew(old, entries...)
	if old != nil && len(want.SSHTargets) == len(old) { // nothing is new
		return file, nil
	}
	return rewrite(file, want, "", func(e *editor, doc *yaml.Node) {
		if !e.extend(doc, sshTargetsKey, want.SSHTargets, len(old)) {
			e.lines = append(e.lines, "", "# The targets that this node may push to over ssh.", blockList(sshTargetsKey, want.SSHTargets, ""))
		}
	})
}

// items returns the lines of a list.
func items(list []string, indent string) string {
	return indent + "- " + strings.Join(lists.Map(list, quote), "\n"+indent+"- ")
}

// find returns a key of the settings and its value, or nil.
func find(doc *yaml.Node, name string) (key, value *yaml.Node) {
	if doc == nil || doc.Kind != yaml.MappingNode {
		return nil, nil
	}
	for i := 0; i+1 < len(doc.Content); i += 2 {
		if doc.Content[i].Value == name {
			return doc.Content[i], doc.Content[i+1]
		}
	}
	return nil, nil
}

func lastLine(n *yaml.Node) int {
	last := n.Line
	for _, c := range n.Content {
		last = max(last, lastLine(c))
	}
	return last
}
