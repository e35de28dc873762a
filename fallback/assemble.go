package fallback

import (
	"bytes"
	"fmt"
	"io"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// blobReader reads one blob from a stream of pieces. The store pulls, so a slow disk
// slows the sender down and nothing is buffered in between. Every piece is checked
// before it is used.
type blobReader struct {
	ref  manifest.BlobRef
	next func() (*pb.Piece, error) // returns the next piece; its errors end the stream
	size int64                     // of the content, or of the delta that comes instead
	form uint32                    // of the delta
	base []byte                    // of the delta

	data   []byte // accepted and not yet read
	got    int64  // accepted so far
	broken bool   // the sender gave this blob up
	fatal  error  // the stream cannot be continued
}

// blobReceiver receives one blob and stores it. It is used for that blob only.
type blobReceiver struct {
	push      *Push
	ref       manifest.BlobRef
	partial   int64                     // bytes that are here; a sender that knows this continues after them
	next      func() (*pb.Piece, error) // returns the next piece; its errors end the stream
	keepAlive func()                    // called from time to time while a delta is applied
	count     *traffic
}

// take receives the blob that begins with first, and stores it unless it is here.
// blobErr concerns this blob alone: the stream is at the next blob and can go on, and
// after a *wholeNeededError the blob can be sent whole. streamErr ends the stream.
func (t *blobReceiver) take(first *pb.Piece) (blobErr, streamErr error) {
	if first.GetForm() != formWhole {
		return t.takeDelta(first)
	}
	r := &blobReader{ref: t.ref, next: t.next, size: t.ref.Size}
	begun := int64(0)
	if o := first.GetOffset(); o > 0 && o == t.partial && o < t.ref.Size {
		begun, r.got = o, o
	}
	r.accept(first)
	stored := false
	if r.fatal == nil && !r.broken && !t.push.store.Has(t.ref.Digest) {
		if begun > 0 {
			w := t.keepAliveUntilRead(r)
			blobErr = asWholeNeeded(t.push.store.PutRest(t.ref, begun, w), blob.ErrNotBegun, blob.ErrMismatch)
			w.stop()
		} else {
			blobErr = t.push.store.PutKnown(t.ref, r)
		}
		stored = blobErr == nil
	}
	r.drain()
	if r.fatal != nil {
		return nil, r.fatal
	}
	if r.broken {
		return fmt.Errorf("blob %s: %w", t.ref.Digest.Short(), errBroken), nil
	}
	if stored {
		t.count.arrived(t.ref.Size, false)
	}
	return blobErr, nil
}

// accept checks that a piece is the expected one.
func (r *blobReader) accept(p *pb.Piece) {
	n := int64(len(p.GetData()))
	var what string
	switch {
	case !bytes.Equal(p.GetDigest(), r.ref.Digest[:]):
		what = "the pieces of two blobs are interleaved"
	case p.GetBroken():
		r.broken = true
		return
	case p.GetSize() != r.ref.Size:
		what = fmt.Sprintf("a piece says that its blob has %d bytes, announced were %d", p.GetSize(), r.ref.Size)
	case p.GetForm() != r.form || r.form != formWhole && (p.GetLength() != r.size || !bytes.Equal(p.GetBase(), r.base)):
		what = "a delta that changes its form"
	case p.GetOffset() != r.got:
		what = fmt.Sprintf("a piece at %d, expected at %d", p.GetOffset(), r.got)
	case n > maxPiece:
		what = fmt.Sprintf("a piece of %d bytes, the limit is %d", n, maxPiece)
	case n > r.size-r.got:
		what = fmt.Sprintf("more than the %d bytes that were announced", r.size)
	case n == 0 && r.size > 0:
		what = "an empty piece"
	}
	if what != "" {
		r.fatal = &ProtocolError{What: fmt.Sprintf("blob %s: %s", r.ref.Digest.Short(), what)}
		return
	}
	r.data = p.GetData()
	r.got += n
}

// more makes data available. It returns false at the end of the blob, for any reason.
func (r *blobReader) more() bool {
	for len(r.data) == 0 {
		if r.fatal != nil || r.broken || r.got == r.size {
			return false
		}
		p, err := r.next()
		if err != nil {
			r.fatal = err
			return false
		}
		r.accept(p)
	}
	return true
}

// Read implements io.Reader for the store.
func (r *blobReader) Read(b []byte) (int, error) {
	if !r.more() {
		switch {
		case r.fatal != nil:
			return 0, r.fatal
		case r.broken:
			return 0, errBroken
		}
		return 0, io.EOF
	}
	n := copy(b, r.data)
	r.data = r.data[n:]
	return n, nil
}

// drain reads the rest of the blob, so that the next piece belongs to the next blob.
func (r *blobReader) drain() {
	r.data = nil
	for r.more() {
		r.data = nil
	}
}
