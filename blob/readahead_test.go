package blob

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
)

// countedReads counts the reads of a file.
type countedReads struct {
	io.ReaderAt
	reads int
}

func (c *countedReads) ReadAt(b []byte, off int64) (int, error) {
	c.reads++
	return c.ReaderAt.ReadAt(b, off)
}

func TestReadAheadAnswersAsTheFileDoes(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	content := make([]byte, 3*readAheadSize+17)
	_, _ = source.Read(content)
	file, random := bytes.NewReader(content), rand.New(source)
	ahead := &readAhead{from: file}
	for range 2000 {
		off, size := random.Int64N(int64(len(content))+100), 1+random.IntN(1<<random.IntN(17))
		want, got := make([]byte, size), make([]byte, size)
		wantN, wantErr := file.ReadAt(want, off)
		if n, err := ahead.ReadAt(got, off); n != wantN || !errors.Is(err, wantErr) || !bytes.Equal(got, want) {
			t.Fatalf("%d bytes at %d: got %d, %v; want %d, %v, and the same bytes", size, off, n, err, wantN, wantErr)
		}
	}
}

func TestReadAheadReadsNeighboursTogether(t *testing.T) {
	file := &countedReads{ReaderAt: bytes.NewReader(make([]byte, 2*readAheadSize))}
	ahead := &readAhead{from: file}
	for off := int64(0); off < 2*readAheadSize; off += 1024 {
		if _, err := ahead.ReadAt(make([]byte, headerSize), off); err != nil {
			t.Fatal(err)
		}
	}
	if file.reads != 2 {
		t.Errorf("%d reads, want 2", file.reads)
	}
}
