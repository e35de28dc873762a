package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// disk models the disk of one tree. Its inodes hold content, not digests.
type disk struct {
	at       map[manifest.Path]*inode
	inos     uint64
	changed  func(p manifest.Path, was *inode)   // called before each change, unless nil
	placed   map[manifest.Path]map[entryKey]bool // everything that daemons have ever written
	deleted  map[manifest.Path]bool              // paths that gateways, operators or power cuts have removed since the disk was last filled
	oldTimes map[manifest.Path]int64             // the mtimes of restored directories in which nothing has changed since
	undo     []func()                            // reverts the changes of directories and modes since the last flush, oldest first
}

type inode struct {
	kind     manifest.Kind
	mode     uint32
	text     string // content, or a symlink's target
	writers  int    // processes that have the file open for writing
	whole    string // the text before the open writer began
	flushed  string // the text that a power cut leaves
	torn     bool   // a power cut has damaged the file
	restored bool   // an operator has restored it, and no gateway has changed it since
	edit     bool   // the last change was a gateway's, not a daemon's
	lost     bool   // the file server has lost it
	old      bool   // it is from a backup of the file server
	stamp    loop.Stamp
}

func newDisk() *disk {
	return &disk{
		at: map[manifest.Path]*inode{}, placed: map[manifest.Path]map[entryKey]bool{}, deleted: map[manifest.Path]bool{},
		oldTimes: map[manifest.Path]int64{},
	}
}

// tick is the resolution of file times in the kernel.
const tick = 4 * time.Millisecond

// touch sets the times of an inode after a change. content says that its content changed.
func (i *inode) touch(wall int64, content bool) {
	wall -= wall % int64(tick)
	i.stamp.CTime = wall
	if content {
		i.stamp.MTime, i.stamp.Size = wall, int64(len(i.text))
	}
}

func (d *disk) make(kind manifest.Kind, mode uint32, text string, wall int64) *inode {
	d.inos++
	i := &inode{kind: kind, mode: mode, text: text}
	i.stamp.Ino = d.inos
	i.touch(wall, true)
	return i
}

// set puts an inode at p, or removes the one that is there if i is nil.
func (d *disk) set(p manifest.Path, i *inode) {
	old := d.at[p]
	if d.changed != nil {
		d.changed(p, old)
	}
	d.undo = append(d.undo, func() { d.restore(p, old) })
	delete(d.oldTimes, p.Dir())
	d.restore(p, i)
}

func (d *disk) restore(p manifest.Path, i *inode) {
	if i == nil {
		delete(d.at, p)
	} else {
		d.at[p] = i
	}
}

func (d *disk) chmod(i *inode, mode uint32, wall int64) {
	was, stamp := i.mode, i.stamp
	d.undo = append(d.undo, func() { i.mode, i.stamp.CTime = was, stamp.CTime })
	i.mode = mode
	i.touch(wall, false)
}

// flush makes the changes of all directories and modes durable, as a journal does.
func (d *disk) flush() { d.undo = nil }

// flushAll makes the directories and the content of all files durable.
func (d *disk) flushAll() {
	d.flush()
	for _, i := range d.at {
		i.sync()
	}
}

// sync makes the content of a file durable. Half a write must not survive a power cut, so
// a file that is being written keeps the text from before that write. Older text never comes back.
func (i *inode) sync() {
	if i.writers == 0 {
		i.flushed = i.text
	} else {
		i.flushed = i.whole
	}
}

func (d *disk) isDir(p manifest.Path) bool {
	if p == "" {
		return true
	}
	i := d.at[p]
	return i != nil && i.kind == manifest.Dir
}

// mkdir creates p and its missing parents. It returns false if a file is in the way.
func (d *disk) mkdir(p manifest.Path, wall int64) bool {
	if d.isDir(p) {
		return true
	}
	if d.at[p] != nil || !d.mkdir(p.Dir(), wall) {
		return false
	}
	d.set(p, d.make(manifest.Dir, 0o755, "", wall))
	return true
}

// put creates a file, or replaces it by one with a new inode.
func (d *disk) put(p manifest.Path, text string, wall int64) *inode {
	i := d.make(manifest.File, 0o644, text, wall)
	d.set(p, i)
	return i
}

// place records that a daemon has written the entry at p.
func (d *disk) place(p manifest.Path) {
	note(d.placed, p, entryKeyOf(d.at[p].entry()))
	if i := d.at[p]; i != nil {
		i.edit = false
	}
}

// bare reports whether the disk has neither files nor symlinks.
func (d *disk) bare() bool {
	for _, i := range d.at {
		if !i.entry().IsDir() {
			return false
		}
	}
	return true
}

// hasText reports whether a file of the disk has this content.
func (d *disk) hasText(text string) bool {
	for _, i := range d.at {
		if i.text == text {
			return true
		}
	}
	return false
}

// below returns the paths below dir in order.
func (d *disk) below(dir manifest.Path) []manifest.Path {
	var out []manifest.Path
	for p := range d.at {
		if p.Under(dir) {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, manifest.Compare)
	return out
}

// tornIn reports whether a power cut has damaged p or a path below it.
func (d *disk) tornIn(p manifest.Path) bool {
	return slices.ContainsFunc(append(d.below(p), p), func(q manifest.Path) bool { return d.at[q] != nil && d.at[q].torn })
}

// rename moves a file or a whole directory to a free path. The inodes stay the same.
func (d *disk) rename(from, to manifest.Path, wall int64) {
	begun := len(d.undo)
	for _, p := range append([]manifest.Path{from}, d.below(from)...) {
		i := d.at[p]
		d.set(p, nil)
		d.set(to+p[len(from):], i)
	}
	d.at[to].touch(wall, false)
	steps := slices.Clone(d.undo[begun:])
	d.undo = append(d.undo[:begun], func() { // a rename is undone as a whole
		for _, undo := range slices.Backward(steps) {
			undo()
		}
	})
}

// entry returns the entry that a look sees. For nil it is absent.
func (i *inode) entry() manifest.Entry {
	if i == nil {
		return manifest.Entry{}
	}
	e := manifest.Entry{Kind: i.kind, Mode: i.mode, MTime: i.stamp.MTime}
	switch i.kind {
	case manifest.File:
		e.Size, e.Digest = int64(len(i.text)), manifest.DigestOf([]byte(i.text))
	case manifest.Symlink:
		e.Size, e.Digest, e.Target = int64(len(i.text)), manifest.DigestOf([]byte(i.text)), i.text
	}
	return e
}

// seen returns the stamp that looks and steps report. For a directory it has only the inode.
func (i *inode) seen() loop.Stamp {
	if i.kind == manifest.Dir {
		return loop.Stamp{Ino: i.stamp.Ino}
	}
	return i.stamp
}
