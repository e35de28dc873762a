package delta

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// If both ends have the same old version, a delta can copy any run of its bytes. It is a
// list of tokens, compressed by zstd. Each begins with a uvarint, whose lowest bit is its
// kind:
//
//	n<<1|1  copy n bytes of the old version. A varint follows, which is the distance
//	        from the end of the last copy to the first byte.
//	n<<1    n new bytes, which follow (n > 0)

// PatchOver returns a reader for the content of size bytes that a compressed list of tokens
// describes. The caller compares its digest, and closes the reader.
func (c *Codec) PatchOver(old io.ReaderAt, oldSize int64, delta io.Reader, size int64) (io.ReadCloser, error) {
	if size < 0 {
		return nil, fmt.Errorf("%w: %d bytes", ErrMalformed, size)
	}
	d, err := c.decoders.get()
	if err != nil {
		return nil, err
	}
	if err := d.Reset(delta); err != nil {
		return nil, malformed(err)
	}
	return &patchOver{old: old, oldSize: oldSize, remaining: size, in: bufio.NewReaderSize(malformedReader{d}, 64<<10), release: func() { c.decoders.Put(d) }}, nil
}

// patchOver is the reader of one PatchOver.
type patchOver struct {
	old         io.ReaderAt
	oldSize     int64
	in          *bufio.Reader
	remaining   int64  // bytes of the content
	literalLeft int64  // bytes of the current literal
	copyLeft    int64  // bytes of the current copy
	copyPos     int64  // where the current copy continues in the old version, or where the last one ended
	release     func() // returns the decoder to the pool; nil if it must not be used again
}

// Read implements io.Reader.
func (p *patchOver) Read(b []byte) (n int, err error) {
	if p.literalLeft == 0 && p.copyLeft == 0 {
		if err := p.token(); err != nil {
			return 0, err
		}
	}
	if p.copyLeft > 0 {
		b = b[:min(int64(len(b)), p.copyLeft)]
		if err := readAt(p.old, b, p.copyPos); err != nil {
			return 0, err
		}
		n = len(b)
		p.copyLeft, p.copyPos = p.copyLeft-int64(n), p.copyPos+int64(n)
	} else {
		n, err = p.in.Read(b[:min(int64(len(b)), p.literalLeft)])
		p.literalLeft -= int64(n)
		if errors.Is(err, io.EOF) {
			err = malformed(io.ErrUnexpectedEOF)
		}
	}
	p.remaining -= int64(n)
	return n, err
}

// token reads the next token. It returns io.EOF at the end of the content.
func (p *patchOver) token() error {
	t, err := binary.ReadUvarint(p.in)
	switch {
	case errors.Is(err, io.EOF) && p.remaining == 0:
		return io.EOF
	case err != nil:
		return malformed(unexpectedEOF(err))
	case t>>1 == 0:
		return fmt.Errorf("%w: an unknown token", ErrMalformed)
	case t>>1 > uint64(p.remaining):
		return fmt.Errorf("%w: more bytes than were announced", ErrMalformed)
	case t&1 == 0:
		p.literalLeft = int64(t >> 1)
		return nil
	}
	step, err := binary.ReadVarint(p.in)
	if err != nil {
		return malformed(unexpectedEOF(err))
	}
	n := int64(t >> 1)
	first := p.copyPos + step
	if first < 0 || first > p.oldSize || n > p.oldSize-first {
		return fmt.Errorf("%w: a copy from outside of the old version", ErrMalformed)
	}
	p.copyPos, p.copyLeft = first, n
	return nil
}

// unexpectedEOF replaces io.EOF, which must not end a token.
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// Close gives up the decoder. If it is at its end, it goes back to the pool.
func (p *patchOver) Close() error {
	if p.release != nil && p.remaining == 0 && p.literalLeft == 0 && p.copyLeft == 0 {
		p.release()
	}
	p.release = nil
	return nil
}
