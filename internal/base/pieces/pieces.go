package pieces

import (
	"context"
	"errors"
	"io"
	"slices"
)

// NewReader reads what next returns. The first error of next, such as io.EOF, follows the piece that came with it and ends
// the stream. next is called only when the last piece is used up. A Read without room waits for a piece, too.
func NewReader(next func() ([]byte, error)) io.Reader { return &reader{next: next} }

type reader struct {
	next func() ([]byte, error)
	rest []byte
	err  error
}

func (r *reader) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		r.rest, r.err = r.next()
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Writer passes what is written to Send, in pieces of at most Size bytes. It buffers nothing.
type Writer struct {
	Size int
	Send func([]byte) error
}

// Write implements io.Writer.
func (w Writer) Write(b []byte) (n int, err error) {
	for piece := range slices.Chunk(b, w.Size) {
		if err := w.Send(piece); err != nil {
			return n, err
		}
		n += len(piece)
	}
	return n, nil
}

// Each calls fn for every message of a stream. err is the error of opening the stream.
func Each[M any](stream interface{ Recv() (*M, error) }, err error, fn func(*M) error) error {
	for err == nil {
		var m *M
		if m, err = stream.Recv(); errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = fn(m)
		}
	}
	return err
}

// ContextReader is a reader that fails when its context ends.
type ContextReader struct {
	Ctx  context.Context
	From io.Reader
}

// Read implements io.Reader.
func (r ContextReader) Read(b []byte) (int, error) {
	if err := r.Ctx.Err(); err != nil {
		return 0, err
	}
	return r.From.Read(b)
}
