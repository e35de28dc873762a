package vfs

import (
	"bytes"
	"errors"
	"os"
)

const (
	// holeBlock is the unit in which zeros are looked for: a page, and a block of most
	// file systems.
	holeBlock = 4 << 10
	// minHoleSize is the shortest run of zeros that becomes a hole. Shorter ones are
	// written, so that a file does not fall into many pieces.
	minHoleSize = 64 << 10
)

var zeroBlock [holeBlock]byte

// WriteSparse appends b to f, which ends at off, and leaves long runs of zeros as
// holes. It calls write for all other bytes, which is (*os.File).WriteAt or a function of a test.
// Holes read as zeros, even if an earlier attempt has left other bytes after off.
func WriteSparse(f *os.File, b []byte, off int64, write func(f *os.File, b []byte, off int64) (int, error)) (int, error) {
	written := 0
	for written < len(b) {
		start, end := findHole(b[written:], off+int64(written))
		if start > 0 {
			n, err := write(f, b[written:written+start], off+int64(written))
			if err != nil {
				return written + n, err
			}
		}
		if start < end {
			if err := errors.Join(f.Truncate(off+int64(written+start)), f.Truncate(off+int64(written+end))); err != nil {
				return written + start, err
			}
		}
		written += end
	}
	return written, nil
}

// findHole finds the first long run of zero blocks in b, which will be written at off. If
// there is none, start and end are the length of b.
func findHole(b []byte, off int64) (start, end int) {
	least := min(minHoleSize, len(b)) // a small write of nothing but zeros is part of a longer run
	first := int(-off & (holeBlock - 1))
	start = first
	for at := first; ; at += holeBlock {
		if at+holeBlock <= len(b) && bytes.Equal(b[at:at+holeBlock], zeroBlock[:]) {
			continue
		}
		if at > start && at-start >= least {
			return start, at
		}
		if start = at + holeBlock; start >= len(b) {
			return len(b), len(b)
		}
	}
}
