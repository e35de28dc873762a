package relocate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/remedy"
	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/reserve"
	"github.com/gatesync/gatesync/internal/host/space"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

const (
	pollInterval = 100 * time.Millisecond
	// sharedTimeout is how long the steward of a shared directory gets to place the tree's files there.
	sharedTimeout = 15 * time.Second
)

// destination is what was found at a directory that is to be filled or joined.
type destination struct {
	marked      bool     // it has the tree's marker
	users       []string // the other running nodes whose tree it is
	offlineUser bool     // it is also the tree of a node that does not run
}

// checkApart refuses a directory that overlaps with another one of this node.
func (m *Mover) checkApart(dir string) error {
	s := m.State()
	if dir == s.Directory || dir == bindSource(s.Directory) {
		return refuse("tree %s is in %s already", m.cfg.Tree.Name, dir)
	}
	if m.hidden(dir) {
		return refuse("hooks.switch has mounted another directory at %s: mount the former one somewhere else, and move the tree there", dir)
	}
	taken := m.owner.Reserved()
	taken["the tree's directory"] = s.Directory
	for what, other := range taken {
		if other != "" && config.Nested(dir, Resolve(other)) {
			return refuse("%s and %s (%s) lie in one another: name another directory", dir, what, other)
		}
	}
	if s.Places[dir].Submounts != "" {
		return m.checkSubmounts(dir)
	}
	if s.Places[dir].Remote && !mounttable.IsRemote(dir) {
		return refuse("%s was on a file server and is on a local disk now: mount it first", dir)
	}
	return nil
}

// hidden reports whether hooks.switch has mounted another directory over this one.
func (m *Mover) hidden(dir string) bool {
	s := m.journal.get()
	return s.Covered && dir == Resolve(s.Path)
}

// inspect refuses a directory that cannot take a tree of this size. It writes nothing.
func (m *Mover) inspect(dir string, gate *vfs.Gate, tree *manifest.Manifest) (destination, error) {
	if err := m.checkApart(dir); err != nil {
		return destination{}, err
	}
	d, err := vfs.Pass(gate, "inspect", func() (destination, error) { return m.inspectFiles(dir, tree) }, nil)
	if err != nil && !errors.As(err, new(*RefusedError)) {
		err = refuse("%s cannot be used: %v", dir, err)
	}
	return d, err
}

func (m *Mover) inspectFiles(dir string, tree *manifest.Manifest) (d destination, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		above := filepath.Dir(dir)
		for _, err := os.Stat(above); errors.Is(err, fs.ErrNotExist); _, err = os.Stat(above) {
			above = filepath.Dir(above)
		}
		if err := m.checkWritable(above, "the new directory "+dir); err != nil {
			return d, err
		}
		return d, m.checkSpace(above, tree)
	}
	if err != nil {
		return d, err
	}
	if err := m.checkWritable(dir, "the tree's files"); err != nil {
		return d, err
	}
	marker, err := vfs.MarkerOf(dir)
	if errors.Is(err, fs.ErrNotExist) {
		for _, e := range entries {
			if !m.mayLackMarker(dir) && e.Name() != "lost+found" && e.Name() != manifest.MarkerDir {
				return d, refuse("%s has files that are not known to belong to tree %s, such as %q, and nothing is overwritten: "+
					"name a directory that is empty or does not exist", dir, m.cfg.Tree.Name, e.Name())
			}
		}
		return d, m.checkSpace(dir, tree)
	}
	if err == nil {
		w := m.cfg.Worktree
		err = worktree.CheckMarker(marker, w.ClusterID, w.TreeID, w.Generation, 1)
	}
	if err != nil {
		return d, err
	}
	d.marked = true
	d.users, d.offlineUser, err = m.usersOf(dir)
	return d, err
}

// mayLackMarker reports whether a directory counts as the tree's without a marker. A file server that
// the tree has left may return empty or from a backup, and gateways may have written there since.
func (m *Mover) mayLackMarker(dir string) bool {
	s := m.journal.get()
	return !s.Places[dir].Left.IsZero() && (s.Places[dir].Remote || s.Standby && s.Previous == dir)
}

func (m *Mover) checkSpace(dir string, tree *manifest.Manifest) error {
	room, err := space.Of(dir)
	if err != nil {
		return err
	}
	need := space.Reserve(reserve.OfTree(m.cfg.Worktree.Reserve, room.Size), room.Quota)
	tree.All(func(_ manifest.Path, n manifest.Node) bool { need += n.Entry.Size; return true })
	if room.Size > 0 && room.Free < need {
		return refuse("%s has %d MiB free, and the tree needs %d MiB with free_reserve: make room, or name another directory",
			dir, room.Free>>20, need>>20+1)
	}
	return nil
}

// usersOf names the other running nodes whose tree a directory is, and reports whether a node that does
// not run has it. A node that has left it has announced another nonce.
func (m *Mover) usersOf(dir string) (names []string, offline bool, err error) {
	nonces, err := vfs.NotesOf(m.sharedPart(dir), syncer.NoncePrefix)
	shares := m.owner.Shares()
	for note, nonce := range nonces {
		id := cluster.NodeID(strings.TrimPrefix(note, syncer.NoncePrefix))
		report, announced := shares.Of(id)
		switch name, runs := m.owner.Running(id); {
		case id == m.cfg.Self, announced && report.Nonce != strings.TrimSpace(string(nonce)):
		case runs:
			names = append(names, name)
		default:
			offline = true
		}
	}
	slices.Sort(names)
	return names, offline, err
}

// makeDir makes a directory with the owner and the mode of the tree's present one, which is nil if it does not answer.
// Files get the owner of their directory. A directory with a marker stays as it is.
func (m *Mover) makeDir(dir string, gate *vfs.Gate, like fs.FileInfo) error {
	return gate.Do("mkdir", func() error {
		if err := access.EnsureRoot(dir); err != nil {
			return err
		}
		uid, gid := -1, -1
		if like != nil {
			uid, gid = ownerOf(like)
		}
		if owner := m.cfg.RootOptions.Owner; owner.UID != nil {
			uid = int(*owner.UID)
		}
		if owner := m.cfg.RootOptions.Owner; owner.GID != nil {
			gid = int(*owner.GID)
		}
		hasGroup := os.Chown(dir, uid, gid) == nil || os.Chown(dir, -1, gid) == nil // only root gives files away
		if like != nil {
			mode := like.Mode()
			if !hasGroup && !mounttable.IsRemote(dir) { // the other nodes of a mount may need the group's permissions
				mode = fs.FileMode(access.Narrow(uint32(mode)))
			}
			_ = os.Chmod(dir, mode|0o700) // it may belong to another user
		}
		return nil
	})
}

// lock keeps other nodes from filling a directory at the same time. A kill releases it.
func (m *Mover) lock(ctx context.Context, dir string, gate *vfs.Gate) (unlock func(), err error) {
	path, flags := dir, os.O_RDONLY
	if shared := m.sharedPart(dir); mounttable.IsRemote(shared) { // NFS locks only files that are open for writing
		path, flags = filepath.Join(shared, manifest.MarkerDir, "move.lock"), os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW
		root, err := gate.OpenRoot(m.cfg.RootOptions)
		if err != nil {
			return nil, err
		}
		if shared == dir {
			_, err = root.MarkerIdentity() // makes the directory
		} else {
			err = root.WriteNote("move", nil) // likewise
		}
		if err = errors.Join(err, root.Close()); err != nil {
			return nil, err
		}
	}
	f, err := vfs.Pass(gate, "open", func() (*os.File, error) { return os.OpenFile(path, flags, 0o666) }, func(f *os.File) { _ = f.Close() })
	if errors.Is(err, fs.ErrPermission) {
		return func() {}, nil // the lock file is another user's
	} else if err != nil {
		return nil, err
	}
	unlock = func() { _ = gate.Close("close", f.Close) }
	// A file server that has just started grants no lock during its grace period.
	for errors.Is(gate.Long("lock", func() error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) }), unix.EWOULDBLOCK) {
		if err := await.For(ctx, pollInterval); err != nil {
			unlock()
			return nil, fmt.Errorf("another node is moving to %s: %w", dir, err)
		}
	}
	return unlock, nil // a file system without locks is no obstacle
}

// awaitShared waits until a shared directory has had each of the tree's entries. Only its steward writes there.
func (m *Mover) awaitShared(ctx context.Context, dir string, gate *vfs.Gate, view manifest.View) error {
	root, err := gate.OpenRoot(m.cfg.RootOptions)
	if err != nil {
		return err
	}
	defer root.Close()
	t := m.owner.Current()
	var missing []manifest.Path
	submounts := m.submountsOf(dir)
	for p, n := range view.Manifest.All {
		if submounts.Shares(p) && !t.Syncer.Worktree().Ignores(p, n.Entry.IsDir()) {
			missing = append(missing, p)
		}
	}
	for deadline := time.Now().Add(sharedTimeout); ; {
		if newer, ok := t.Release.View(t.Config.Name); ok {
			view = newer
		}
		missing = slices.DeleteFunc(missing, func(p manifest.Path) bool {
			want := view.Manifest.Entry(p)
			if want.Absent() || looksLike(p, want, root.Lstat) {
				return true
			}
			return looksLike(p, want, func(p manifest.Path) (vfs.Stat, error) { return vfs.FreshStat(root, p) })
		})
		if len(missing) == 0 && m.journal.get().Places[dir].Failed {
			if missing, err = m.outdatedIn(ctx, dir, gate); err != nil {
				return err
			}
		}
		switch {
		case len(missing) == 0:
			return nil
		case time.Now().After(deadline):
			return refuse("other nodes use %s, and it lacks the committed version of %d paths, such as %q: %s says why",
				dir, len(missing), missing[0], remedy.At(remedy.Mentioned, "gatesync status"))
		}
		if err := await.For(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// outdatedIn lists the paths of a directory whose content may be from a backup. A return to a
// directory that has failed must wait until there are none, because it ends the record of the failure.
func (m *Mover) outdatedIn(ctx context.Context, dir string, gate *vfs.Gate) (paths []manifest.Path, err error) {
	before, err := m.view()
	if err != nil {
		return nil, err
	}
	c, err := m.openCopy(dir, gate, false)
	if err != nil {
		return nil, err
	}
	place := m.journal.get().Places[dir]
	err = c.Survey(ctx, func(v worktree.Surveyed) error {
		now, err := m.view()
		current := v.Entry.Same(before.Manifest.Entry(v.Path)) || err == nil && v.Entry.Same(now.Manifest.Entry(v.Path))
		if v.Result == loop.Seen && v.Entry.IsLeaf() && !current && place.Submounts.Shares(v.Path) &&
			place.MayBeFromBackup(v.Stamp.MTime, m.cfg.Worktree.InHistory(v.Path, v.Entry), c.Held(v.Path)) {
			paths = append(paths, v.Path)
		}
		return err
	})
	return paths, errors.Join(err, c.Close())
}

// looksLike reports whether a path exists, and has the size of an entry if that is a file.
func looksLike(p manifest.Path, want manifest.Entry, stat func(manifest.Path) (vfs.Stat, error)) bool {
	st, err := stat(p)
	return err == nil && (want.Kind != manifest.File || st.Size == want.Size)
}
