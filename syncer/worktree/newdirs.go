package worktree

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// newDirBatch is how many bytes of one directory a goroutine writes in a row. The kernel creates only one
// file in a directory at a time, so the goroutines should work in different ones.
const newDirBatch = 1 << 20

// NewDirs fills the new directories of a push outside of the tree, while their content arrives. The next
// Target.Apply places each with one rename. If a directory cannot be completed or placed, its content goes
// to the blob store, and its steps are carried out like all others. NewDirs is for one goroutine, except for Flush.
type NewDirs struct {
	t       *Tree
	dirs    map[manifest.Path]*wholeDir
	files   map[manifest.Path]*member // that still need their content
	batch   []*member                 // of one directory
	size    int                       // of the content in batch
	writers errgroup.Group
	failed  atomic.Bool // a writer has returned an error
}

// wholeDir is a new directory with everything below it.
type wholeDir struct {
	path    string            // outside of the tree
	members []member          // the directory itself comes first
	ended   []loop.StepResult // set by placeWhole
}

// member is a file or directory of a wholeDir.
type member struct {
	step    *loop.Step
	path    string   // outside of the tree
	content []byte   // until it is written
	stat    vfs.Stat // zero until it is complete
}

// StageNewDirs prepares the new directories of the steps in dir, which belongs to this Target alone. Files that
// an interrupted push has left there go to the blob store first. After a Put, the caller must call Wait.
func (t *Target) StageNewDirs(dir string, steps []loop.Step) (*NewDirs, error) {
	if err := t.tree.storeAndRemove(dir); err != nil {
		t.tree.logger.Warn("cannot keep the content of an interrupted push, so it is sent again", "err", err)
	}
	n := &NewDirs{t: t.tree, dirs: map[manifest.Path]*wholeDir{}, files: map[manifest.Path]*member{}}
	n.writers.SetLimit(fillers)
	t.newDirs = n
	// For a few files, flushing the whole file system costs more than it saves.
	if len(steps) <= fewSyncs || !slices.ContainsFunc(steps, func(st loop.Step) bool { return st.Op == loop.PutDir }) {
		return n, nil
	}
	g, done, err := t.tree.root.Borrow()
	if err != nil {
		return nil, err
	}
	defer done()
	if g.FS.Capabilities().FlushTogether && t.tree.hasRoomTwice(g.FS, steps) && os.Mkdir(dir, 0o700) == nil {
		steps = slices.Clone(steps)
		loop.Arrange(steps, t.order)
		for i, list := range findWholeDirs(steps) {
			if canAdoptAt(g.FS, dir, steps[list[0]].Path) {
				n.add(filepath.Join(dir, strconv.Itoa(i)), steps, list)
			}
		}
	}
	return n, nil
}

// hasRoomTwice reports whether the files of the steps fit into both the tree and a blob store on its disk.
func (t *Tree) hasRoomTwice(root vfs.FS, steps []loop.Step) bool {
	const block = 4096
	free, err := root.Free()
	for _, st := range steps {
		free -= 2*st.New.Entry.Size + block
	}
	return err == nil && free >= t.reserveOn(root)
}

// canAdoptAt reports whether the nearest existing directory above p takes directories that are made in from.
func canAdoptAt(root vfs.DirAdopter, from string, p manifest.Path) bool {
	for p = p.Dir(); ; p = p.Dir() {
		if err := root.CanAdoptDir(from, p); p == "" || !errors.Is(err, fs.ErrNotExist) {
			return err == nil
		}
	}
}

// add makes the directories of one result of findWholeDirs. One that cannot be made stays incomplete.
func (n *NewDirs) add(path string, steps []loop.Step, list []int) {
	top := steps[list[0]].Path
	d := &wholeDir{path: path, members: make([]member, len(list))}
	n.dirs[top] = d
	for k, i := range list {
		m := &d.members[k]
		m.step, m.path = &steps[i], path+string(steps[i].Path[len(top):])
		var st unix.Stat_t
		if m.step.Op == loop.PutFile {
			n.files[m.step.Path] = m
		} else if os.Mkdir(m.path, 0o700) == nil && unix.Chmod(m.path, n.t.diskMode(m.step.New.Entry)) == nil && unix.Lstat(m.path, &st) == nil {
			m.stat = vfs.Stat{Kind: manifest.Dir, Ino: st.Ino}
		}
	}
}

// Needs reports whether p is a file of a new directory that has no content yet.
func (n *NewDirs) Needs(p manifest.Path) bool { return n.files[p] != nil }

// Put verifies and takes the content of a file that n Needs. Content for several paths belongs into the blob store.
func (n *NewDirs) Put(p manifest.Path, content []byte) error {
	m := n.files[p]
	want, have := m.step.New.Entry.Blob(), manifest.BlobRef{Digest: manifest.DigestOf(content), Size: int64(len(content))}
	if have != want {
		return &blob.MismatchError{Want: want, Have: have}
	}

	n.queue(m, bytes.Clone(content))
	if n.failed.Load() {
		return n.Wait()
	}
	return nil
}

func (n *NewDirs) queue(m *member, content []byte) {
	if len(n.batch) > 0 && (n.size >= newDirBatch || n.batch[0].step.Path.Dir() != m.step.Path.Dir()) {
		n.startBatch()
	}
	delete(n.files, m.step.Path)
	m.content = content
	n.batch, n.size = append(n.batch, m), n.size+len(content)
}

func (n *NewDirs) startBatch() {
	batch := n.batch
	n.batch, n.size = nil, 0
	n.writers.Go(func() error { return n.write(batch) })
}

// write writes files of one directory. From the first failure on, their content goes to the blob store.
func (n *NewDirs) write(batch []*member) error {
	dir, err := os.Open(filepath.Dir(batch[0].path))
	if err == nil {
		defer dir.Close()
	}
	for _, m := range batch {
		e := m.step.New.Entry
		if err == nil {
			m.stat, err = vfs.WriteNew(dir, m.step.Path.Base(), n.t.diskMode(e), newMTime(e.MTime, 0, n.t.cfg.Now()), m.content)
			m.stat.CTime = n.t.cfg.Host.ChangeTime(m.stat.CTime)
		}
		if err != nil {
			m.stat = vfs.Stat{}
			if _, err := n.t.cfg.Blobs.Put(bytes.NewReader(m.content)); err != nil {
				n.failed.Store(true)
				return err
			}
		}
		m.content = nil
	}
	return nil
}

// Wait returns when everything that Put has taken is written.
func (n *NewDirs) Wait() error {
	if len(n.batch) > 0 {
		n.startBatch()
	}
	return n.writers.Wait()
}

// Flush makes the files durable that are written so far.
func (n *NewDirs) Flush() error {
	if len(n.dirs) == 0 {
		return nil
	}
	return n.t.root.use(vfs.FS.SyncFS)
}

// fillFromStore writes the files whose content is in the blob store. Others stay incomplete, and their steps report why.
func (n *NewDirs) fillFromStore(ctx context.Context, steps []loop.Step) error {
	for _, st := range steps {
		m := n.files[st.Path]
		if m == nil || ctx.Err() != nil {
			continue
		}
		r, err := n.t.cfg.Blobs.Open(m.step.New.Entry.Digest)
		if err != nil {
			continue
		}
		size := m.step.New.Entry.Size
		content := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
		if read, err := content.ReadFrom(io.LimitReader(r, size+1)); errors.Join(err, r.Close()) == nil && read == size {
			n.queue(m, content.Bytes())
		}
	}
	return errors.Join(n.Wait(), ctx.Err())
}

// complete fills and flushes the directories, and returns those that have exactly what the arranged steps want.
// In the returned steps, the step of each such directory replaces all steps below it. n may be nil.
func (n *NewDirs) complete(ctx context.Context, steps []loop.Step) ([]loop.Step, map[manifest.Path]*wholeDir, error) {
	if n == nil || len(n.dirs) == 0 {
		return steps, nil, nil
	}
	if err := errors.Join(n.fillFromStore(ctx, steps), n.Flush()); err != nil {
		return nil, nil, fmt.Errorf("fill the new directories: %w", err)
	}
	whole, rest := map[manifest.Path]*wholeDir{}, slices.Clone(steps)
	for _, list := range findWholeDirs(steps) {
		top := steps[list[0]]
		d := n.dirs[top.Path]
		if d == nil || !slices.EqualFunc(d.members, list, func(m member, i int) bool {
			return m.stat != vfs.Stat{} && m.step.Path == steps[i].Path && m.step.New == steps[i].New
		}) {
			continue
		}
		for _, i := range list {
			rest[i].Path = ""
		}
		whole[top.Path], rest[list[len(list)-1]] = d, top
	}
	for p, d := range n.dirs {
		if whole[p] != nil {
			continue
		}
		if err := n.t.storeAndRemove(d.path); err != nil {
			return nil, nil, err
		}
	}
	return slices.DeleteFunc(rest, func(st loop.Step) bool { return st.Path == "" }), whole, nil
}

// storeAndRemove copies all files below dir into the blob store, and removes dir in any case. A file that a crash
// has left incomplete gets a digest that no step wants.
func (t *Tree) storeAndRemove(dir string) error {
	stored := false
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		_, err = t.cfg.Blobs.Put(f)
		stored = true
		return errors.Join(err, f.Close())
	})
	if stored {
		err = errors.Join(err, t.cfg.Blobs.Flush())
	}
	return errors.Join(err, os.RemoveAll(dir))
}
