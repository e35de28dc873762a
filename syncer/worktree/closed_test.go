package worktree

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestTheOwnerOfAClosedPathTravels(t *testing.T) {
	const user = 54321
	for name, c := range map[string]struct {
		level   access.Class
		mode    uint32
		travels bool
	}{
		"only the owner reads":     {access.Group, 0o700, true},
		"the group reads too":      {access.Group, 0o750, true},
		"a tree without the rule":  {"", 0o700, true},
		"all read":                 {access.Group, 0o755, false},
		"the rule says modes only": {access.ModeOnly, 0o700, false},
	} {
		t.Run(name, func(t *testing.T) {
			author, receiver := openAccessTree(t, vfs.Owner{}), openAccessTree(t, vfs.Owner{})
			policy := func() access.Policy { return access.Policy{Supported: true, Level: c.level} }
			author.tree.cfg.Access, receiver.tree.cfg.Access = policy, policy
			dir := filepath.Join(author.dir, "d")
			author.must(os.Mkdir(dir, 0o700))
			author.must(os.Chmod(dir, os.FileMode(c.mode)))
			author.must(os.Chown(dir, user, -1))

			e, _ := author.look("d", manifest.Entry{})
			step := loop.Step{Path: "d", Op: loop.PutDir, New: manifest.Node{Entry: e, Revision: 1}}
			receiver.must(receiver.tree.Apply(t.Context(), []loop.Step{step}, 1)[0].Err)
			if seen, st := receiver.look("d", e); seen != e || (st.UID == user) != c.travels {
				t.Errorf("%#v arrives as %#v of user %d", e, seen, st.UID)
			}
		})
	}
}

func TestADirectoryThatWasFoundOpenIsNarrowedOnce(t *testing.T) {
	a, confirmed := openAccessTree(t, vfs.Owner{}), false
	a.tree.cfg.Access = func() access.Policy {
		return access.Policy{Root: manifest.Entry{Kind: manifest.Dir, Mode: 0o700}, RootConfirmed: func() bool { return confirmed }}
	}
	expect := func(when string, want os.FileMode) {
		a.must(a.tree.RepairAccess())
		info, err := os.Stat(a.dir)
		a.must(err)
		if info.Mode().Perm() != want {
			t.Errorf("%s: %v", when, info.Mode())
		}
	}
	open := func() {
		a.must(os.Chmod(a.dir, 0o755))
		a.must(a.tree.root.use(func(root vfs.FS) error { a.tree.noteRoot(root); return nil }))
	}

	open()
	expect("no member has a closed directory", 0o755)
	confirmed = true
	expect("another member has one", 0o700)

	open()
	a.tree.accounts.rootChecked.Store(false) // as after a restart
	expect("an operator has opened it", 0o755)
}
