package delta

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// readToken reads a token. It is either a number of new bytes (with count 0), or a copy
// of count chunks, beginning with the chunk first.
func readToken(r io.ByteReader, behind *uint64) (fresh, first, count uint64, err error) {
	t, err := binary.ReadUvarint(r)
	if err != nil {
		return 0, 0, 0, err
	}
	if t&1 == 0 {
		if t == 0 {
			return 0, 0, 0, fmt.Errorf("%w: an unknown token", ErrMalformed)
		}
		return t >> 1, 0, 0, nil
	}
	step, err := binary.ReadVarint(r)
	if err != nil {
		return 0, 0, 0, fmt.Errorf("%w: a copy without a position", ErrMalformed)
	}
	first, count = *behind+uint64(step), t>>1
	if count == 0 || count > MaxChunks || first > MaxChunks {
		return 0, 0, 0, fmt.Errorf("%w: a copy out of range", ErrMalformed)
	}
	*behind = first + count
	return 0, first, count, nil
}

// Patch returns the content of size bytes, at most SmallLimit, that a delta of Encode
// describes. The caller compares its digest.
func (c *Codec) Patch(base Base, delta []byte, size int) ([]byte, error) {
	if size < 0 || size > SmallLimit {
		return nil, fmt.Errorf("%w: %d bytes in one piece", ErrMalformed, size)
	}
	n, w := binary.Uvarint(delta)
	if w <= 0 || n > uint64(len(delta)-w) {
		return nil, fmt.Errorf("%w: its tokens are cut off", ErrMalformed)
	}
	ops, packed := delta[w:w+int(n)], delta[w+int(n):]

	// The copied bytes come first, because they are the dictionary of the new ones.
	type piece struct{ fresh, old int }
	var pieces []piece
	var copied []byte
	var behind uint64
	fresh := 0
	for r := bytes.NewReader(ops); r.Len() > 0; {
		n, first, count, err := readToken(r, &behind)
		if err != nil {
			return nil, malformed(err)
		}
		if count == 0 {
			if n > uint64(size-fresh-len(copied)) {
				return nil, fmt.Errorf("%w: more than %d bytes", ErrMalformed, size)
			}
			fresh += int(n)
			pieces = append(pieces, piece{fresh: int(n)})
			continue
		}
		off, length, err := base.span(first, count)
		if err != nil {
			return nil, err
		}
		if length > int64(size-fresh-len(copied)) {
			return nil, fmt.Errorf("%w: more than %d bytes", ErrMalformed, size)
		}
		at := len(copied)
		copied = append(copied, make([]byte, length)...)
		if err := readAt(base, copied[at:], off); err != nil {
			return nil, err
		}
		pieces = append(pieces, piece{old: int(length)})
	}
	if fresh+len(copied) != size {
		return nil, fmt.Errorf("%w: %d bytes instead of %d", ErrMalformed, fresh+len(copied), size)
	}
	var literals []byte
	var err error
	if fresh > 0 {
		literals, err = c.Restore(copied, packed, fresh)
	}
	if err != nil {
		literals = Beginning(err) // it is too short
	}

	out := make([]byte, 0, size)
	for _, p := range pieces {
		if len(literals) < p.fresh {
			return nil, &cutError{err, append(out, literals...)}
		}
		out = append(out, literals[:p.fresh]...)
		out = append(out, copied[:p.old]...)
		literals, copied = literals[p.fresh:], copied[p.old:]
	}
	return out, nil
}

// readAt reads the old version, which may have become shorter.
func readAt(base io.ReaderAt, b []byte, off int64) error {
	n, err := base.ReadAt(b, off)
	if n == len(b) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = ErrShort
	}
	return fmt.Errorf("read the old version: %w", err)
}

// PatchTo writes the content of size bytes that a delta of EncodeTo describes. The
// caller compares its digest.
func (c *Codec) PatchTo(w io.Writer, base Base, delta io.Reader, size int64) error {
	return c.withDecoder(delta, func(r io.Reader) error {
		in := bufio.NewReaderSize(r, 64<<10)
		if err := followTokens(w, base, in, size, make([]byte, min(128<<10, max(size, 1)))); err != nil {
			return err
		}
		if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
			return cmp.Or(err, fmt.Errorf("%w: more than %d bytes", ErrMalformed, size))
		}
		return nil
	})
}

// followTokens decodes the output of writeTokens until it has written size bytes.
func followTokens(w io.Writer, base Base, in *bufio.Reader, size int64, buf []byte) error {
	var behind uint64
	for left := size; left > 0; {
		fresh, first, count, err := readToken(in, &behind)
		if err != nil {
			return malformed(err)
		}
		var from io.Reader = in
		length := int64(fresh)
		if count > 0 {
			var off int64
			if off, length, err = base.span(first, count); err != nil {
				return err
			}
			from = io.NewSectionReader(base, off, length)
		}
		if length < 0 || length > left {
			return fmt.Errorf("%w: more than %d bytes", ErrMalformed, size)
		}
		n, err := io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{io.LimitReader(from, length)}, buf)
		if err != nil {
			return err
		}
		if n < length {
			return fmt.Errorf("%w: %d bytes are missing", ErrMalformed, length-n)
		}
		left -= length
	}
	return nil
}
