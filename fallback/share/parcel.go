package share

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// A parcel is one file with all blobs of a batch, one after another. A file for each of
// a thousand small blobs would take over a second on NFS. The name of a parcel follows
// from its content: it is the digest of the list of blobs, or for a single blob the
// digest of that blob.

const (
	parcelChunk = 1 << 20 // size of one read or write
	parcelFlush = 8 << 20 // flushed at once, so that no flush takes long
	partSuffix  = ".part" // of a file that is being written
)

// parcel is a parcel that this node has written.
type parcel struct {
	size     int64
	users    int       // transfers that offer it
	unread   bool      // some member has not read it
	removeAt time.Time // zero while it is in use
	complete bool      // all of it is written
	dir      *os.Root  // the directory that it was written to
}

var (
	errSlow     = errors.New("the share is slow")
	errFull     = errors.New("the share is almost full; free some space, and it is used again")
	errTooBig   = errors.New("the content exceeds this node's part of the share")
	errUnusable = errors.New("the share cannot be used")
)

// WrongBytesError reports that the content of a file on the share does not match its name.
type WrongBytesError struct{ File string }

func (e *WrongBytesError) Error() string {
	return fmt.Sprintf("the content of %s on the share does not match its name", e.File)
}

// ParcelName returns the only name that a parcel of these blobs can have.
func (s *Share) ParcelName(refs []manifest.BlobRef) string { return parcelName(refs) }

func parcelName(refs []manifest.BlobRef) string {
	if len(refs) == 1 {
		return refs[0].Digest.String()
	}
	h := manifest.NewHasher()
	for _, r := range refs {
		_, _ = h.Write(r.Digest[:]) // never fails
		_, _ = h.Write(binary.BigEndian.AppendUint64(nil, uint64(r.Size)))
	}
	return h.Digest().String()
}

func sizeOf(refs []manifest.BlobRef) int64 {
	return lists.Sum(refs, func(r manifest.BlobRef) int64 { return r.Size })
}

// Put writes a parcel, unless it is on the share already, and counts the caller as a
// user. Every successful Put needs a Release.
func (s *Share) Put(ctx context.Context, refs []manifest.BlobRef, open func(manifest.Digest) (io.ReadCloser, error)) (name string, err error) {
	name = parcelName(refs)
	size := sizeOf(refs)
	dir, err := s.reserve(name, size)
	if dir == nil || err != nil {
		return name, err
	}
	began := time.Now()
	err = s.write(ctx, dir, name, refs, open)
	s.mu.Lock()
	p := s.parcels[name]
	if err != nil {
		delete(s.parcels, name)
		s.parcelBytes -= p.size
	} else {
		p.complete = true
		s.failures = 0
	}
	s.mu.Unlock()
	switch {
	case err == nil:
		s.written.add(len(refs), size)
		s.logger.Debug("wrote a parcel to the share", "blobs", len(refs), "bytes", size, "took", time.Since(began).String())
	case errors.As(err, new(*storeError)), ctx.Err() != nil: // the share is not at fault
	default:
		s.callFailed(err)
	}
	return name, err
}

// reserve counts a user of a parcel. If the parcel has to be written first, reserve
// returns the directory to write it to, else nil.
func (s *Share) reserve(name string, size int64) (*os.Root, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unusable != "" || s.dir == nil {
		return nil, errUnusable
	}
	if p := s.parcels[name]; p != nil && p.dir == s.dir && p.complete {
		p.users++
		p.removeAt = time.Time{}
		return nil, nil
	} else if p != nil {
		return nil, errUnusable // another transfer is writing it, or it is in another directory; waiting is not worth it
	}
	switch {
	case s.parcelBytes+size > s.limits.MaxBytes:
		return nil, errTooBig
	case s.free-size < s.limits.FreeReserve:
		return nil, errFull
	}
	s.parcels[name] = &parcel{size: size, users: 1, dir: s.dir}
	s.parcelBytes += size
	return s.dir, nil
}

// storeError is a failure of this node's own blob store.
type storeError struct{ error }

func (e *storeError) Unwrap() error { return e.error }

// write writes the parcel to a temporary file, flushes it, and renames it.
func (s *Share) write(ctx context.Context, dir *os.Root, name string, refs []manifest.BlobRef, open func(manifest.Digest) (io.ReadCloser, error)) (err error) {
	part := blobsDir + "/" + name + "." + rand.Text() + partSuffix
	f, err := vfs.Pass(s.gate, "create", func() (*os.File, error) {
		return dir.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	}, func(f *os.File) { _ = f.Close() })
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(&parcelWriter{share: s, ctx: ctx, f: f, began: time.Now(), size: sizeOf(refs)}, parcelChunk)
	defer func() {
		if err != nil {
			_ = s.gate.Close("remove", func() error { return errors.Join(f.Close(), dir.Remove(part)) })
		}
	}()
	for _, ref := range refs {
		if err := copyBlob(w, ref, open); err != nil {
			return err
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return s.gate.Do("rename", func() error {
		if err := f.Close(); err != nil {
			return err
		}
		return dir.Rename(part, blobsDir+"/"+name)
	})
}

// copyBlob appends a blob from the own blob store.
func copyBlob(w io.Writer, ref manifest.BlobRef, open func(manifest.Digest) (io.ReadCloser, error)) error {
	r, err := open(ref.Digest)
	if err != nil {
		return &storeError{err}
	}
	defer r.Close()
	n, err := io.CopyBuffer(struct{ io.Writer }{w}, storeReader{r}, make([]byte, 64<<10))
	if err == nil && n != ref.Size {
		return &storeError{fmt.Errorf("the stored blob %s has %d bytes, not %d", ref.Digest.Short(), n, ref.Size)}
	}
	return err
}

// storeReader marks the errors of r as those of the store.
type storeReader struct{ r io.Reader }

func (o storeReader) Read(b []byte) (int, error) {
	n, err := o.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = &storeError{err}
	}
	return n, err
}

// parcelWriter writes to the share in large pieces, each through the gate. A call that
// hangs keeps its buffer, which a bufio.Writer does not use again after a failure.
type parcelWriter struct {
	share *Share
	ctx   context.Context
	f     *os.File
	began time.Time
	size  int64 // of the whole parcel
	sent  int64
}

// Write writes one piece.
func (w *parcelWriter) Write(b []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	w.sent += int64(len(b))
	sync := w.sent == w.size || w.sent%parcelFlush == 0 // all pieces but the last are full
	err := w.share.gate.Long("write", func() error {
		if _, err := w.f.Write(b); err != nil || !sync {
			return err
		}
		return w.f.Sync()
	})
	if err != nil {
		return 0, err
	}
	return len(b), w.share.checkRate(w.began, w.sent)
}

// checkRate fails for a transfer that is too slow to be worth it.
func (s *Share) checkRate(began time.Time, bytes int64) error {
	took := time.Since(began)
	if took > s.limits.SlowAfter && float64(bytes)/took.Seconds() < float64(s.limits.MinRate) {
		return fmt.Errorf("%w: %d bytes in %s", errSlow, bytes, took.Round(time.Millisecond))
	}
	return nil
}

// Release ends one use of a parcel. When the last use ends, the parcel is removed: at
// once if every member that was offered it has read it, else after a while, because a
// retry may offer it again.
func (s *Share) Release(name string, readByAll bool) {
	s.mu.Lock()
	p := s.parcels[name]
	if p == nil {
		s.mu.Unlock()
		return
	}
	p.users--
	p.unread = p.unread || !readByAll
	if p.users == 0 {
		p.removeAt = time.Now()
		if p.unread {
			p.removeAt = p.removeAt.Add(s.limits.KeepUnread)
		}
	}
	s.mu.Unlock()
	s.removeUnused()
}

// Read reads a parcel of another node and passes the blobs that are needed to put,
// which verifies and stores them. It calls progress after each read. failed is an error
// of the share, after which the remaining blobs have to come another way. unstored is
// an error of put, for which the share is not to blame.
func (s *Share) Read(ctx context.Context, refs []manifest.BlobRef, needed func(manifest.Digest) bool, put func(manifest.BlobRef, io.Reader) error, progress func()) (failed, unstored error) {
	_, dir := s.directories()
	if dir == nil {
		return fmt.Errorf("%w: %s", errUnusable, s.Status().Unusable), nil
	}
	file := blobsDir + "/" + parcelName(refs)
	f, err := vfs.Pass(s.gate, "open a parcel", func() (*os.File, error) {
		f, size, err := openRegular(dir, file)
		if err == nil && size != sizeOf(refs) {
			_ = f.Close()
			return nil, &WrongBytesError{File: file}
		}
		return f, err
	}, func(f *os.File) { _ = f.Close() })
	if err != nil {
		return s.readFailed(dir, file, err), nil
	}
	defer func() { _ = s.gate.Close("close", f.Close) }()
	r := &parcelReader{share: s, ctx: ctx, f: f, began: time.Now(), progress: progress}
	for _, ref := range refs {
		r.pos, r.end = r.end, r.end+ref.Size
		if needed(ref.Digest) {
			err := put(ref, r)
			switch {
			case r.err != nil:
				return s.readFailed(dir, file, r.err), nil
			case errors.Is(err, blob.ErrMismatch):
				return s.readFailed(dir, file, &WrongBytesError{File: file}), nil
			case err != nil:
				return nil, err
			}
			s.read.add(1, ref.Size)
		}
	}
	s.mu.Lock()
	s.failures = 0
	s.mu.Unlock()
	return nil, nil
}

// readFailed handles a parcel that could not be read. One with wrong content is removed
// and logged once.
func (s *Share) readFailed(dir *os.Root, file string, err error) error {
	switch {
	case errors.As(err, new(*WrongBytesError)):
		s.mu.Lock()
		fresh := !s.loggedWrong[file]
		if len(s.loggedWrong) < 1024 {
			s.loggedWrong[file] = true
		}
		s.mu.Unlock()
		if fresh {
			s.logger.Warn("a file on the share has wrong content; it is removed, and the content is pushed instead", "path", s.path+"/"+s.cluster+"/"+file)
		}
		_ = s.gate.Do("remove", func() error { return dir.Remove(file) })
	case errors.Is(err, vfs.ErrHung), errors.Is(err, unix.ESTALE) && !s.answers(), errors.Is(err, unix.EIO):
		s.callFailed(err)
	}
	return err
}

// answers reports whether the directory itself can still be read.
func (s *Share) answers() bool {
	top, _ := s.directories()
	return top != nil && s.gate.Do("look", func() error { _, err := checkDirectory(top, s.path); return err }) == nil
}

// parcelReader reads the blobs of a parcel one after another, in large pieces through
// the gate.
type parcelReader struct {
	share    *Share
	ctx      context.Context
	f        *os.File
	began    time.Time
	progress func()

	pos, end int64  // of the unread part of the current blob in the file
	buf      []byte // read ahead
	bufStart int64  // where buf begins in the file
	total    int64
	err      error // of the share, not of the blob store
}

// Read implements io.Reader. It ends at the end of the current blob.
func (r *parcelReader) Read(b []byte) (int, error) {
	if r.pos == r.end {
		return 0, io.EOF
	}
	if r.pos >= r.bufStart+int64(len(r.buf)) {
		if r.err = r.fill(r.pos); r.err != nil {
			return 0, r.err
		}
	}
	n := copy(b[:min(int64(len(b)), r.end-r.pos)], r.buf[r.pos-r.bufStart:])
	r.pos += int64(n)
	return n, nil
}

func (r *parcelReader) fill(pos int64) error {
	if err := r.ctx.Err(); err != nil {
		return err
	}
	f, buf := r.f, r.buf[:cap(r.buf)]
	if len(buf) == 0 {
		buf = make([]byte, parcelChunk)
	}
	r.buf = nil // a call that hangs keeps the buffer
	n, err := vfs.Pass(r.share.gate, "read", func() (int, error) {
		n, err := f.ReadAt(buf, pos)
		if n > 0 && errors.Is(err, io.EOF) {
			err = nil
		}
		return n, err
	}, nil)
	if errors.Is(err, io.EOF) {
		err = &WrongBytesError{File: f.Name()} // the file was cut short
	}
	if err != nil {
		return err
	}
	r.buf, r.bufStart = buf[:n], pos
	r.total += int64(n)
	r.progress()
	return r.share.checkRate(r.began, r.total)
}
