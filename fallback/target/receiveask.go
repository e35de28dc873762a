package target

import (
	"bytes"
	"context"
	"io"
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/fallback/delta"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

const (
	// requestBatchSize is how many requests are sent at once.
	requestBatchSize = 64
	// maxSigners is how many small old versions are read at the same time. After an outage few of them
	// are in memory, so each read waits for the disk or the file server.
	maxSigners = 8
)

// askAll requests content, and says what the target has of it. It is for one goroutine.
func (f *contentReceiver) askAll(ctx context.Context, ask []int) error {
	for group := range slices.Chunk(ask, requestBatchSize) {
		for n, old := range f.signSmall(group) {
			if old.base == nil {
				old.base, old.sig = f.sign(group[n])
			}
			if err := f.askFor(ctx, group[n], old.base, old.sig); err != nil {
				return err
			}
		}
		if err := f.x.l.flush(); err != nil {
			return err
		}
	}
	return nil
}

// signedBase is an old version with its signature.
type signedBase struct {
	base *base
	sig  delta.Signature
}

// signSmall signs the old versions of those wants that keep no file open, and leaves the others zero.
func (f *contentReceiver) signSmall(wants []int) []signedBase {
	out := make([]signedBase, len(wants))
	var all errgroup.Group
	all.SetLimit(maxSigners)
	for n, i := range wants {
		w := f.x.wants[i]
		if v := f.oldFile(w); v != nil && v.Entry.Size <= maxBaseInMemory && w.entry.Size <= delta.SmallLimit {
			all.Go(func() error { out[n].base, out[n].sig = f.sign(i); return nil })
		}
	}
	_ = all.Wait() // they return no errors
	return out
}

// oldFile returns the file in the tree against which a want is worth a delta, or nil.
func (f *contentReceiver) oldFile(w want) *worktree.Surveyed {
	v := surveyedAt(f.x.disk, w.path)
	if v == nil || v.Result != loop.Seen || v.Entry.Kind != manifest.File || v.Entry.Size < 8 || w.entry.Size < minDeltaContent {
		return nil
	}
	return v
}

// askFor requests one want, against an old version unless that is nil.
func (f *contentReceiver) askFor(ctx context.Context, i int, b *base, sig delta.Signature) error {
	m := &pb.PushNeed{Want: uint64(i)}
	if b == nil {
		return f.x.l.writeMsg(frameNeed, m)
	}
	if f.x.wants[i].entry.Size <= groupFile {
		sig = sig.Brief()
	}
	if !b.digest.IsZero() && !b.signed {
		m.Base = b.digest[:]
	}
	f.mu.Lock()
	full := func() bool {
		return len(f.openBases) > 0 && (f.baseMemory+b.cost > maxBaseMemory || b.files > 0 && f.baseFiles+b.files > maxBaseFiles) && f.ended == nil
	}
	for full() {
		f.mu.Unlock()
		err := f.x.l.flush() // the requests must be sent before waiting for their answers
		f.mu.Lock()
		if err != nil {
			f.mu.Unlock()
			return err
		}
		if full() {
			f.room.Wait()
		}
	}
	if f.ended != nil {
		f.mu.Unlock()
		_ = b.Close()
		return ctx.Err()
	}
	f.baseMemory += b.cost
	f.baseFiles += b.files
	f.openBases[i] = b
	f.mu.Unlock()
	var wire []byte
	if b.signed {
		wire = sig.Append(nil)
	}
	for len(wire) > pieceSize {
		if err := f.x.l.writeMsg(frameNeed, &pb.PushNeed{Want: uint64(i), Signature: wire[:pieceSize], More: true}); err != nil {
			return err
		}
		wire = wire[pieceSize:]
	}
	m.Signature = wire
	return f.x.l.writeMsg(frameNeed, m)
}

// sign opens what the target has of an entry's content. That is the old version in the
// tree, and what an earlier push has left. It returns nil if there is nothing useful.
func (f *contentReceiver) sign(i int) (*base, delta.Signature) {
	w := f.x.wants[i]
	b := &base{path: w.path}
	var from io.ReaderAt
	var size int64
	var open closers
	if v := f.oldFile(w); v != nil {
		if file, err := f.x.t.Open(w.path); err == nil {
			open = append(open, file)
			from, size, b.digest = file, v.Entry.Size, v.Entry.Digest
		}
	}
	begun := false
	if w.entry.Size > minPart {
		part := f.x.partial(w.entry.Digest)
		if file, err := os.Open(part); err == nil {
			n := fileSize(part)
			open = append(open, file)
			if from != nil {
				from = concatReaderAt{file, from, n}
			} else {
				from = file
			}
			size += n
			begun = true
		}
	}
	if from == nil {
		return nil, delta.Signature{}
	}
	if size <= maxBaseInMemory {
		old := make([]byte, size)
		n, _ := from.ReadAt(old, 0)
		_ = open.Close()
		if n < len(old) {
			return nil, delta.Signature{}
		}
		from, b.cost = bytes.NewReader(old), len(old)
		open = nil
	}
	b.Closer, b.files = open, len(open)
	small := w.entry.Size <= delta.SmallLimit
	known := !small && len(open) == 1 && f.known[b.digest]
	inHistory := small && !begun && f.x.hello.GetHistory() && size <= delta.DictLimit
	if known || inHistory {
		b.Base = delta.Base{ReaderAt: from}
		return b, delta.Signature{} // the source probably has the old version
	}
	sig, at, err := f.x.r.codec.SignArchive(io.NewSectionReader(from, 0, size), size, from)
	if err != nil {
		_ = open.Close()
		return nil, delta.Signature{}
	}
	b.Base, b.signed = at, true
	b.cost += 16 * sig.Chunks()
	return b, sig
}
