package worktree

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/openfile"
)

// racyWindow is the time after a change of an inode in which a further write may
// leave the stat result unchanged. Content that was read in this time is read
// again.
const racyWindow = 20 * time.Millisecond

// Look finds out what exists at a path, and puts content that it has to read into
// a store. later is true for a large file if big is false: the caller hands it to
// the looker of large files.
func (t *Tree) Look(ctx context.Context, root vfs.FS, at loop.LookAt, big bool, into PutContent) (obs loop.Observation, later bool) {
	isShared := t.sharedAt(root, at.Path)
	if isShared {
		obs, later = t.lookShared(ctx, root, at, big, into)
	} else {
		obs, later = t.lookAt(ctx, root, at, big, into)
	}
	if later {
		return obs, true
	}
	if t.cfg.Rewritten != nil && !isShared && isRewritten(obs, at.Was) {
		t.cfg.Rewritten(at.Path, obs.Stamp.MTime)
	}
	return t.withAuthor(root, at, obs, isShared), false
}

// isRewritten reports whether a file is known to have another modification time than its ancestor.
func isRewritten(obs loop.Observation, was loop.Ancestor) bool {
	areFiles := obs.Result == loop.Seen && obs.Entry.Kind == manifest.File && was.Entry.Kind == manifest.File
	return areFiles && was.Stamp.MTime != 0 && obs.Stamp.MTime != was.Stamp.MTime
}

func (t *Tree) lookAt(ctx context.Context, root vfs.FS, at loop.LookAt, big bool, into PutContent) (obs loop.Observation, later bool) {
	obs.Path = at.Path
	if why := at.Path.Unfit(); why != "" {
		return lookUnfit(root, obs, why), false
	}
	finished := t.dirsClosed.Load()
	st, open, err := t.firstLook(root, at)
	defer func() { obs = t.completeLook(obs, st, at) }()
	if open.file != nil {
		defer open.file.Close()
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		// If the rules ignore a path now, its disappearance is no deletion.
		obs.Result, obs.Ignored = loop.Gone, t.cfg.Ignore.Match(at.Path, at.Was.Entry.IsDir())
		if at.Was.Entry.IsLeaf() && vfs.GateOf(root) == nil { // a file server is spared the call
			obs.DirMTime = t.cfg.Host.ChangeTime(nearestDirTime(root, at.Path)) // it is compared with a ctime
		}
		return obs, false
	case err != nil:
		return unreadable(obs, err), false
	}
	obs.Result, obs.Stamp = loop.Seen, stampOf(st)
	obs.Entry = manifest.Entry{Kind: st.Kind, Mode: t.modeOf(st, at.Was.Entry)}
	// Patterns can be for directories alone, and an event does not say what is there.
	obs.Ignored = t.cfg.Ignore.Match(at.Path, st.Kind == manifest.Dir)
	switch st.Kind {
	case manifest.Dir:
		// A change in the directory changes its times, so they say nothing.
		obs.Stamp = dirStamp(st)
		if t.dirsOpened.Load() != finished && obs.Entry.Mode != at.Was.Entry.Mode {
			return busy(obs, "a step has changed its mode for a moment"), false
		}
	case manifest.Symlink:
		obs = t.lookLink(root, obs, at.Was.Entry)
	case manifest.File:
		if why := pastLimit(st, at); why != "" {
			return loop.Observation{Path: obs.Path, Result: loop.Unfit, Why: why, Ignored: obs.Ignored}, false
		}
		if t.sameVersion(st, at.Was) {
			obs.Entry = at.Was.Entry
			return obs, false
		}
		if t.wasRead(st, at.Read) {
			obs.Entry, obs.Stamp = at.Read.Entry, at.Read.Stamp
			return obs, false
		}
		if !big && st.Size >= BigFile {
			return obs, true
		}
		obs = t.lookFile(ctx, root, open, obs, at.Was.Entry, into)
		if obs.Result == loop.Unreadable && st.Mode&0o400 == 0 && t.unchangedBut(st, at.Was) {
			// This node itself gave the file a mode without read permission, as
			// another node wanted, and the file has not changed since.
			obs.Result, obs.Entry, obs.Stamp, obs.Why = loop.Seen, at.Was.Entry, at.Was.Stamp, ""
		}
	default:
		obs.Result, obs.Why = loop.Unfit, "is a device, a FIFO or a socket"
	}
	return obs, false
}

// completeLook adds the attributes in st to an observation. If they have changed since, an event or a scan finds that.
func (t *Tree) completeLook(obs loop.Observation, st vfs.Stat, at loop.LookAt) loop.Observation {
	obs.InOtherWAR = obs.Ignored && t.InOtherWAR(obs.Path, obs.Entry.IsDir() || at.Was.Entry.IsDir())
	if obs.Result == loop.Seen && !obs.Ignored {
		if st.MTime = obs.Stamp.MTime; st.Ino != obs.Stamp.Ino {
			return busy(obs, "was replaced during the look")
		}
		obs.Entry = t.withAttributes(t.withCommittedMode(obs.Entry, at), st, at)
		t.NoteAccess(at.Path, st, obs.Entry)
	} else if obs.Result == loop.Gone {
		t.NoteAccess(at.Path, st, obs.Entry)
	}
	return obs
}

// wasRead reports whether an earlier look has read this version of a file, and the store still
// has it.
func (t *Tree) wasRead(st vfs.Stat, read *loop.Observation) bool {
	return read != nil && read.Entry.Kind == manifest.File &&
		t.sameVersion(st, loop.Ancestor{Entry: read.Entry, Stamp: read.Stamp}) && t.cfg.Blobs.Has(read.Entry.Digest)
}

// newFile is a file that a look has opened before it knew its attributes.
type newFile struct {
	file vfs.File // nil: not opened yet
	// settled means that the inode had not changed for a while. From then on its ctime tells
	// whether the file was replaced or moved, because the kernel changes the ctime, too.
	settled bool
}

// firstLook returns the entry at a path. A file is opened at once if it has to be read
// anyway, because the ancestor does not have it or says nothing about its attributes.
func (t *Tree) firstLook(root vfs.FS, at loop.LookAt) (st vfs.Stat, open newFile, err error) {
	if at.Read == nil && (at.Was.Entry.Absent() || at.Was.Entry.Kind == manifest.File && at.Was.Stamp == (loop.Stamp{})) {
		began := t.cfg.Now()
		open.file, err = t.openFile(root, at.Path)
		if err == nil {
			st = open.file.Opened()
			caps := root.Capabilities()
			open.settled = caps.Leases && !caps.Submounts.Contains(at.Path) && !near(began, st.CTime, racyWindow)
			return st, open, nil
		}
		if open.file = nil; errors.Is(err, fs.ErrNotExist) {
			return st, open, err
		}
	}
	st, err = root.Lstat(at.Path)
	return st, open, err
}

// lookUnfit finds out whether something exists at a path that is too long for a
// tree. Only listing the directory works for such a path.
func lookUnfit(root vfs.FS, obs loop.Observation, why string) loop.Observation {
	names, err := root.ReadDir(obs.Path.Dir())
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, vfs.ErrNotDir):
		obs.Result = loop.Gone
	case err != nil:
		return unreadable(obs, err)
	case !slices.ContainsFunc(names, func(e vfs.Entry) bool { return e.Name == obs.Path.Base() }):
		obs.Result = loop.Gone
	default:
		obs.Result, obs.Why = loop.Unfit, why
	}
	return obs
}

func unreadable(obs loop.Observation, err error) loop.Observation {
	return loop.Observation{Path: obs.Path, Result: loop.Unreadable, Why: err.Error(), NoRoom: errors.Is(err, blob.ErrNoRoom)}
}

func busy(obs loop.Observation, why string) loop.Observation {
	return loop.Observation{Path: obs.Path, Result: loop.Busy, Why: why}
}

// lookLink reads a symlink. Only links that stay inside the tree or lead into a connected one are replicated.
func (t *Tree) lookLink(root vfs.FS, obs loop.Observation, was manifest.Entry) loop.Observation {
	target, err := root.Readlink(obs.Path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, vfs.ErrNotSymlink) {
		return busy(obs, "changed during the look")
	}
	if err != nil {
		return unreadable(obs, err)
	}
	target = t.linkTarget(root, obs.Path, target)
	unfit := manifest.CheckLink(obs.Path, target)
	// The ancestor proves the format while a starting node still reads its log.
	if to := t.treeLink(root, obs.Path, target); to != "" && (t.AccessPolicy().Supported || was.IsTreeLink()) {
		target, unfit = to, nil
	}
	obs.Entry.Target, obs.Entry.Size = target, int64(len(target))
	obs.Entry.Digest = manifest.DigestOf([]byte(target))
	if unfit != nil {
		obs.Result = loop.Unfit
		obs.Why, obs.OtherTree = t.whyLinkIsUnfit(root, obs.Path, unfit)
	}
	return obs
}

// errOvertaken means that the file changed while it was read.
var errOvertaken = errors.New("changed while it was read")

// lookFile reads a file once, into the blob store, and makes sure that no program
// wrote to it meanwhile.
func (t *Tree) lookFile(ctx context.Context, root vfs.FS, open newFile, obs loop.Observation, was manifest.Entry, into PutContent) loop.Observation {
	f := open.file
	if f == nil {
		var err error
		f, err = t.openFile(root, obs.Path)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, vfs.ErrNotRegular):
			return busy(obs, "changed during the look")
		case errors.Is(err, vfs.ErrWriter):
			return busy(obs, "a program is writing it")
		case err != nil:
			return unreadable(obs, err)
		}
		defer f.Close()
	}
	began := t.cfg.Now()
	ref, st, err := t.capture(ctx, f, obs.Path, into)
	switch restless, notQuiet := errors.AsType[*notQuietError](err); {
	case errors.Is(err, vfs.ErrWriter):
		written := busy(obs, "a program is writing it")
		written.Stamp = obs.Stamp // its size tells a lock file from others
		written.Resting = t.cfg.OpenDocuments && openfile.IsDocument(obs.Path, obs.Stamp.Size) && near(began, obs.Stamp.CTime, openfile.Rest)
		return written
	case errors.Is(err, errOvertaken):
		return busy(obs, err.Error())
	case notQuiet:
		obs = busy(obs, err.Error())
		obs.Rest = restless.left
		return obs
	case err != nil:
		return unreadable(obs, err)
	}
	if !open.settled { // otherwise capture has compared the ctime
		if now, err := root.Lstat(obs.Path); err != nil || now.Ino != st.Ino {
			return busy(obs, "was replaced during the look")
		}
	}
	obs.Entry.Mode = t.modeOf(st, was)
	obs.Stamp = stampOf(st)
	obs.Stamp.Racy = t.racy(st)
	obs.Entry.Size, obs.Entry.Digest, obs.Entry.MTime = ref.Size, ref.Digest, st.MTime
	return obs
}

// openFile opens a file for reading. On a shared mount it bypasses the caches,
// because other machines write there.
func (t *Tree) openFile(root vfs.FS, p manifest.Path) (vfs.File, error) {
	if t.sharedAt(root, p) {
		return root.OpenFresh(p)
	}
	return root.Open(p)
}

// racy reports whether a further write may leave the stat result unchanged, because the
// inode has just changed.
func (t *Tree) racy(st vfs.Stat) bool {
	return near(t.cfg.Now(), st.CTime, racyWindow)
}

// near reports whether a time in Unix nanoseconds is at most d away from now. A time far
// in the future is not near: the clock has been set back, and a write of today cannot
// get that time.
func near(now time.Time, t int64, d time.Duration) bool {
	return time.Duration(now.UnixNano()-t).Abs() < d
}

// PutContent takes in content and returns its digest. *blob.Store keeps the
// content, and Digester only computes the digest.
type PutContent interface {
	Put(r io.Reader) (manifest.BlobRef, error)
}

// Digester is a PutContent that keeps nothing.
type Digester struct{}

// digestBuffers are used again, because a tree can have very many files.
var digestBuffers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 256<<10) }}

// Put reads all of r.
func (Digester) Put(r io.Reader) (manifest.BlobRef, error) {
	in := digestBuffers.Get().(*bufio.Reader)
	defer digestBuffers.Put(in)
	in.Reset(struct{ io.Reader }{r})
	if all, err := in.Peek(in.Size()); errors.Is(err, io.EOF) {
		return manifest.BlobRef{Digest: manifest.DigestOf(all), Size: int64(len(all))}, nil
	} else if err != nil {
		return manifest.BlobRef{}, err
	}
	h := manifest.NewHasher()
	n, err := in.WriteTo(h)
	return manifest.BlobRef{Digest: h.Digest(), Size: n}, err
}

// capture reads an open file into a store under a read lease. It returns the
// whole content of the file from a moment in which no program was writing
// it (excludeWriters). Where leases do not work, the file must have rested for a quiet
// period. p identifies the file for that.
func (t *Tree) capture(ctx context.Context, f vfs.File, p manifest.Path, into PutContent) (ref manifest.BlobRef, st vfs.Stat, err error) {
	excluded, err := t.excludeWriters(ctx, f, p)
	lease := excluded.lease
	leased := lease != nil
	if leased {
		defer lease.Release()
	}
	if err != nil {
		return ref, st, err
	}

	st = excluded.st
	if why := manifest.TooLarge(st.Size); why != "" {
		return ref, st, errors.New(why)
	}
	if !leased && !excluded.complete {
		if err := t.rests.rested(p, stampOf(st), t.cfg.Now()); err != nil {
			return ref, st, err
		}
	}
	r := newWatchedReader(ctx, f, st, lease)
	ref, err = into.Put(r)
	if err = cmp.Or(r.err, err); err != nil { // an error of the file comes before one of the store
		return ref, st, err
	}
	after, err := f.Stat()
	if err != nil {
		return ref, st, err
	}
	if stampOf(after) != stampOf(st) || after.Mode != st.Mode || ref.Size != st.Size {
		return ref, st, errOvertaken
	}
	if leased && !lease.Release() { // a writer has broken the lease
		return ref, st, errOvertaken
	}
	return ref, st, nil
}

// lease takes a read lease. It retries for a moment, because the kernel reports
// that a file was closed before it grants leases.
func (t *Tree) lease(ctx context.Context, f vfs.File) (vfs.Lease, error) {
	l, err := f.Lease()
	for _, d := range []time.Duration{100 * time.Microsecond, 300 * time.Microsecond, time.Millisecond} {
		if !errors.Is(err, vfs.ErrWriter) {
			break
		}
		if err := await.For(ctx, d); err != nil {
			return nil, err
		}
		l, err = f.Lease()
	}
	return l, err
}

// watchedReader reads a file until another program wants to write it, or until
// ctx ends.
type watchedReader struct {
	ctx   context.Context
	f     vfs.File
	from  io.Reader // f, or its copy in the store
	lease vfs.Lease // nil where leases do not work
	size  int64     // of the file when it was opened; no more is read
	left  int64     // that is still to be read
	space int64     // that it takes on the disk at least
	read  int64
	err   error // why the file could not be read
}

func newWatchedReader(ctx context.Context, f vfs.File, st vfs.Stat, lease vfs.Lease) *watchedReader {
	return &watchedReader{ctx: ctx, f: f, from: f, lease: lease, size: st.Size, left: st.Size, space: min(st.Size, st.Space)}
}

// Clone implements blob.Cloner.
func (r *watchedReader) Clone(to *os.File) error {
	err := r.f.CloneTo(to)
	if err == nil {
		r.from, r.left = to, r.size
	}
	return err
}

// Size returns the length of the file.
func (r *watchedReader) Size() int64 { return r.size }

// Space implements blob.Sized.
func (r *watchedReader) Space() int64 { return r.space }

const leaseCheck = 1 << 20

func (r *watchedReader) Read(b []byte) (int, error) {
	if r.err = cmp.Or(r.err, r.ctx.Err()); r.err != nil {
		return 0, r.err
	}
	if r.lease != nil && r.read >= leaseCheck {
		r.read = 0
		if !r.lease.Intact() {
			r.err = errOvertaken
			return 0, r.err
		}
	}
	if r.left <= 0 {
		return 0, io.EOF
	}
	n, err := r.from.Read(b[:min(int64(len(b)), r.left)])
	r.left -= int64(n)
	r.read += int64(n)
	if errors.Is(err, io.EOF) {
		err = errOvertaken // the file became shorter
	}
	r.err = err
	return n, err
}

// nearestDirTime returns the mtime of the nearest directory above a missing path, or 0.
func nearestDirTime(root vfs.FS, p manifest.Path) (mtime int64) {
	if st, err := root.Lstat(p.Dir()); err == nil {
		return st.MTime
	}

	var above []manifest.Path // the nearest first
	for dir := p.Dir(); dir != ""; {
		dir = dir.Dir()
		above = append(above, dir)
	}

	// After the rename of a deep folder, each of its paths has many missing parents.
	sort.Search(len(above), func(i int) bool {
		st, err := root.Lstat(above[i])
		if err == nil {
			mtime = st.MTime // each hit is nearer than the one before it
		}
		return err == nil
	})
	return mtime
}
