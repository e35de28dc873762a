package machine

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// A revision is a list of PATH=CONTENT. The first one is "a=1 b=1", and the content "lost" is not stored.
func TestTakeBackLost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		revisions, want string
		complete        manifest.Revision
	}{
		"nothing is lost":               {"a=2; b=", "a=2 b= c=", 0},
		"a revision goes as a whole":    {"a=lost b=2 c=2", "a=1 b=1 c=", 0},
		"a later revision stays":        {"a=lost; b=2", "a=1 b=2 c=", 0},
		"it was overwritten":            {"a=lost b=2; a=3", "a=3 b=2 c=", 0},
		"its predecessor was removed":   {"c=lost; a=", "a=1 b=1 c=", 0},
		"a removal beside a lost edit":  {"a=lost; b=", "a=1 b= c=", 0},
		"another survivor has all that": {"a=lost", "a=lost b=1 c=", 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := founded()
			changesOf := func(revision string) (changes []manifest.Change) {
				for change := range strings.FieldsSeq(revision) {
					path, content, _ := strings.Cut(change, "=")
					if at := entryAt(m, path).Revision; content == "" {
						changes = append(changes, remove(path, at))
					} else {
						changes = append(changes, write(path, at, file(content)))
					}
				}
				return changes
			}
			for i, revision := range strings.Split("a=1 b=1; "+c.revisions, ";") {
				mustCommit(t, m, changeset(uint64(i+1), manifest.Atomic, changesOf(revision)...))
			}
			has := func(d manifest.Digest) bool { return d != file("lost").Digest }
			m.TakeBackLost(func(string) manifest.Revision { return c.complete }, has, "survivor", 1)
			reread := restored(t, snapshotOf(t, m))
			for _, want := range changesOf(c.want) {
				if got := entryAt(reread, string(want.Path)).Entry; !got.Same(want.New) {
					t.Errorf("%s is %s, want %s", want.Path, got, want.New)
				}
			}
		})
	}
}
