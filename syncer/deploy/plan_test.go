package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// entry returns a directory for "dir", nothing for "", and otherwise a file with that content.
func entry(content string) manifest.Entry {
	switch content {
	case "":
		return manifest.Entry{}
	case "dir":
		return manifest.Entry{Kind: manifest.Dir, Mode: 0o755}
	}
	return manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: int64(len(content)), Digest: manifest.DigestOf([]byte(content))}
}

// tree parses "path=content …". All entries have the revision.
func tree(rev manifest.Revision, text string) *manifest.Manifest {
	m := manifest.New()
	for field := range strings.FieldsSeq(text) {
		path, content, _ := strings.Cut(field, "=")
		m.Set(manifest.Path(path), manifest.Node{Entry: entry(content), Revision: rev})
	}
	return m
}

func TestPlan(t *testing.T) {
	const base = "a=1 d=dir d/x=1"
	edit := func(path manifest.Path, content string) Edit { return Edit{Path: path, Disk: entry(content)} }
	held := func(path manifest.Path, content string) Edit {
		return Edit{Path: path, Disk: entry(content), Held: true}
	}
	for _, tt := range []struct {
		name, newest string
		edits        []Edit
		want         string // the changed paths with their expected revisions, or a part of the error
	}{
		{"changes", base, []Edit{edit("b", "1"), edit("a", "2")}, "[a@2 b@0]"},
		{"another node made the same change", "a=2", []Edit{edit("a", "2"), edit("b", "1")}, "[b@0]"},
		{"another node made another change", "a=3", []Edit{edit("a", "2")}, "a was changed in the cluster"},
		{"another node deleted the file", "", []Edit{edit("a", "2")}, "a was changed in the cluster"},
		{"a held deletion stays out", base, []Edit{edit("a", "2"), held("d/x", "")}, "[a@2]"},
		{"a removed directory needs its held deletions", base, []Edit{edit("d", ""), held("d/x", "")}, "[d@2 d/x@2]"},
		{"a new file needs its held directory", base, []Edit{held("n", "dir"), held("n/old", "1"), edit("n/y", "1")}, "[n@0 n/y@0]"},
		{"a file that was busy before stays out", base, []Edit{edit("a", "2"), {Path: "log", Problem: "busy"}}, "[a@2]"},
		{"another busy file", base, []Edit{edit("a", "2"), {Path: "b", Problem: "busy"}}, "b cannot be replicated: busy"},
	} {
		was := tree(1, base)
		changes, err := plan(withNeeded(ownEdits(tt.edits, []manifest.Path{"log"}), tt.edits, was), was, tree(2, tt.newest))
		var paths []string
		for _, c := range changes {
			paths = append(paths, fmt.Sprintf("%s@%d", c.Path, c.Expect))
		}
		if got := fmt.Sprint(paths, err); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
