package worktree

import (
	"context"
	"sync"
	"time"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/reserve"
	"github.com/gatesync/gatesync/internal/host/space"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// maxEarlyFiles and earlyFileTTL bound the copies that no step may ever need.
	maxEarlyFiles = 4
	earlyFileTTL  = 30 * time.Second
	// earlySpaceFactor is how many times the size of a blob must be free, so that its early copy
	// never takes the space of a needed one.
	earlySpaceFactor = 4
)

// earlyFiles are copies of large blobs that were written while the blobs arrived. A step that finds
// none copies from the blob store. Safe for concurrent use.
type earlyFiles struct {
	mu       sync.Mutex
	files    map[manifest.BlobRef]*earlyFile
	lastNeed time.Time // when a step last asked for one
}

type earlyFile struct {
	file   *vfs.UnnamedFile
	done   chan struct{} // closed when the copy has ended
	expiry *time.Timer   // set once the copy is complete
}

// StageEarly copies a blob to the file system of the tree while it arrives, in case a step needs it
// soon. It does nothing on a mount, or where a step can share the blocks of the blob.
func (t *Tree) StageEarly(ctx context.Context, blob *blob.Arrival) error {
	g, done, err := t.root.Borrow()
	if err != nil {
		return err
	}
	defer done()
	root, local := g.FS.(*vfs.Root)
	if !local || t.hooks.Shared() {
		return nil
	}
	if free, err := root.Free(); err != nil || free-t.reserveOn(root) < earlySpaceFactor*blob.Ref.Size {
		return err
	}
	file, err := root.CreateUnnamed()
	if err != nil {
		return err
	}
	f := &earlyFile{file: file, done: make(chan struct{})}
	if file.CanClone() || !t.early.add(blob.Ref, f) {
		file.Discard()
		return nil
	}
	defer close(f.done)
	discard := func() {
		if t.early.remove(blob.Ref, f) {
			file.Discard()
		}
	}
	if err := blob.CopyTo(ctx, file); err != nil {
		discard()
		return err
	}
	f.expiry = time.AfterFunc(earlyFileTTL, discard)
	return nil
}

// LastLargeFile returns when a step last staged a large file. It is zero if none has in this run.
func (t *Tree) LastLargeFile() time.Time {
	t.early.mu.Lock()
	defer t.early.mu.Unlock()
	return t.early.lastNeed
}

func (e *earlyFiles) add(ref manifest.BlobRef, f *earlyFile) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.files) >= maxEarlyFiles || e.files[ref] != nil {
		return false
	}
	if e.files == nil {
		e.files = map[manifest.BlobRef]*earlyFile{}
	}
	e.files[ref] = f
	return true
}

// remove reports whether f was still there. It then belongs to the caller.
func (e *earlyFiles) remove(ref manifest.BlobRef, f *earlyFile) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.files[ref] != f {
		return false
	}
	delete(e.files, ref)
	return true
}

// take waits for the copy of a blob and hands it over. It returns nil if there is none.
func (e *earlyFiles) take(ctx context.Context, ref manifest.BlobRef) *vfs.UnnamedFile {
	if ref.Size < BigFile {
		return nil
	}
	e.mu.Lock()
	f := e.files[ref]
	e.lastNeed = time.Now()
	e.mu.Unlock()
	if f == nil {
		return nil
	}
	if !await.Next(ctx, f.done, nil) {
		return nil
	}
	if !e.remove(ref, f) {
		return nil
	}
	f.expiry.Stop()
	return f.file
}

// close discards all copies. One that is still being written fails.
func (e *earlyFiles) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, f := range e.files {
		f.file.Discard()
	}
	clear(e.files)
}

// reserveOn returns how many bytes stay free on the volume of a root.
func (t *Tree) reserveOn(root vfs.FS) int64 {
	caps := root.Capabilities()
	return space.Reserve(reserve.OfTree(t.cfg.Reserve, caps.Size), caps.Quota)
}
