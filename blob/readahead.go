package blob

import "io"

// readAheadSize is enough for dozens of usual records, and wastes little before a large one.
const readAheadSize = 32 << 10

// readAhead answers small reads that lie close together with one read of a file. The file must not
// change meanwhile. It is for one goroutine.
type readAhead struct {
	from       io.ReaderAt
	buf        [readAheadSize]byte
	start, end int64 // of the part of the file that is in buf
}

// ReadAt implements io.ReaderAt.
func (r *readAhead) ReadAt(b []byte, off int64) (int, error) {
	if !r.has(off, len(b)) && len(b) < len(r.buf) {
		n, _ := r.from.ReadAt(r.buf[:], off) // an error counts only if it concerns b
		r.start, r.end = off, off+int64(n)
	}
	if !r.has(off, len(b)) {
		return r.from.ReadAt(b, off)
	}
	return copy(b, r.buf[off-r.start:]), nil
}

func (r *readAhead) has(off int64, n int) bool { return r.start <= off && off+int64(n) <= r.end }
