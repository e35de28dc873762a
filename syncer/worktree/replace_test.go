package worktree

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// A crash after the link and before the rename leaves the file in the tree with a second,
// staged name. A later edit in the tree is not a displaced one.
func TestASecondNameOfAFileInTheTreeIsNoEdit(t *testing.T) {
	b := newDirectory(t, "f", "old")
	tree := b.open()
	must(t, tree.records.db.Update(Job{plan: []planEntry{{name: "earlier-1", path: "f", ino: 1}}}.write))
	must(t, tree.Close())
	root, err := b.openRoot()
	must(t, err)
	defer root.Close()
	must(t, root.LinkOut("f", besideName("earlier-1")))
	b.write("f", "edited")
	tree = b.open()
	defer func() { must(t, tree.Close()) }()
	if list, err := tree.Conflicts(); err != nil || len(list) > 0 {
		t.Errorf("kept aside: %+v, %v", list, err)
	}
	if names, err := root.ListStaged(); err != nil || len(names) > 0 {
		t.Errorf("staged: %q, %v", names, err)
	}
}

func TestNewMTime(t *testing.T) {
	second := int64(time.Second)
	now := time.Unix(1000, 5)
	for _, c := range []struct {
		name              string
		author, old, want int64
	}{
		{"a new file", 70*second + 1, 0, 70*second + 1},
		{"a later edit", 70*second + 1, 69*second + 9, 70*second + 1},
		{"two edits in one second", 70*second + 9, 70*second + 1, 71*second + 1},
		{"a rollback", 20 * second, 70*second + 1, 71*second + 1},
		{"an unknown author's", 0, 70 * second, now.UnixNano()},
		{"an unknown author's after a time in the future", 0, 2000 * second, now.UnixNano()},
		{"a new file from the future", 2000 * second, 0, now.UnixNano()},
		{"an edit from the future", 2000 * second, 70 * second, now.UnixNano()},
		{"an edit after a time in the future", 999 * second, 2000 * second, 999 * second},
		{"a second edit in the present second", 1000*second + 4, 1000*second + 1, 1001*second + 1},
		{"a third one", 1000*second + 5, 1001*second + 1, 1001*second + 1 + int64(time.Millisecond)},
	} {
		if got := newMTime(c.author, c.old, now); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

// A file whose times are in the future is read once, and not again at each scan.
func TestATimeInTheFutureIsNotRacy(t *testing.T) {
	now := time.Unix(1000, 0)
	tree := &Tree{cfg: Config{Now: func() time.Time { return now }}}
	for _, c := range []struct {
		age  time.Duration
		racy bool
	}{{time.Hour, false}, {time.Millisecond, true}, {-time.Millisecond, true}, {-time.Hour, false}} {
		if got := tree.racy(vfs.Stat{CTime: now.Add(-c.age).UnixNano()}); got != c.racy {
			t.Errorf("a change %s ago: racy is %v", c.age, got)
		}
	}
}
