package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestRenames(t *testing.T) {
	// A change is + or -, a path, and =content for a file.
	commit := func(rev manifest.Revision, node string, at time.Duration, changes string) manifest.Commit {
		c := manifest.Commit{Revision: rev, ID: manifest.ChangesetID{Node: node}, Time: int64(at)}
		for change := range strings.FieldsSeq(changes) {
			path, content, isFile := strings.Cut(change[1:], "=")
			ch := manifest.Committed{Path: manifest.Path(path), New: manifest.Entry{Kind: manifest.Dir}}
			if isFile {
				ch.New = manifest.Entry{Kind: manifest.File, Digest: manifest.DigestOf([]byte(content))}
			}
			if change[0] == '-' {
				ch.Old.Entry, ch.New = ch.New, manifest.Entry{}
			}
			c.Changes = append(c.Changes, ch)
		}
		return c
	}
	for _, c := range []struct {
		changes string
		near    manifest.Commit
		want    string
	}{
		{changes: "-a=1 +b=1", want: "[{a b}]"},
		{changes: "-a=1 +b=2", want: "[]"},
		{changes: "-a= +b=", want: "[]"},
		{changes: "-x/a=1 +y/a=2", want: "[{x/a y/a}]"},
		{changes: "-x -x/a=1 -x/b=2 +y +y/a=1 +y/b=2", want: "[{x/a y/a} {x/b y/b} {x y}]"},
		{"+b=1", commit(2, "n", time.Second, "-a=1"), "[{a b}]"},
		{"-a=1", commit(2, "n", time.Second, "+b=1"), "[{a b}]"},
		{"+b=1", commit(2, "n", time.Second, "-a=1 +c=1"), "[]"},
		{"+b=1", commit(2, "other", time.Second, "-a=1"), "[]"},
		{"+b=1", commit(2, "n", time.Minute, "-a=1"), "[]"},
	} {
		if got := fmt.Sprint(Renames(commit(1, "n", 0, c.changes), []manifest.Commit{c.near})); got != c.want {
			t.Errorf("%s near %v: got %s, want %s", c.changes, c.near.Changes, got, c.want)
		}
	}
}
