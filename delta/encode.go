package delta

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// A delta is a list of tokens. Each begins with a uvarint, whose lowest bit is its kind:
//
//	count<<1|1  copy count chunks of the old version. A varint follows, which is the
//	            distance from the end of the last copy to the first chunk.
//	n<<1        n new bytes (n > 0)
//
// For content up to SmallLimit, the delta begins with the length of all tokens and the
// tokens. Then come all new bytes, compressed by zstd with the copied bytes as the
// dictionary. For larger content, new bytes follow their token, and the whole delta is
// compressed by zstd.

// maxLiteral is about how many new bytes are in one token of large content.
const maxLiteral = 256 << 10

// tokens builds the tokens of a delta. It joins copies of consecutive chunks.
type tokens struct {
	sig     Signature
	at      map[sum]int
	first   int // of the current copy
	count   int
	copyEnd int // the chunk after the last copy
}

func (s Signature) tokens() *tokens {
	at := make(map[sum]int, len(s.sums))
	for i, c := range slices.Backward(s.sums) { // of equal chunks, the first one counts
		at[c] = i
	}
	return &tokens{sig: s, at: at}
}

// match reports whether a chunk is in the old version. If so, it adds the chunk to the
// current copy, or begins a new copy and appends the finished one to out.
func (t *tokens) match(k sum, out []byte) (rest []byte, ok bool) {
	next := t.first + t.count
	if t.count > 0 && next < len(t.sig.sums) && t.sig.sums[next] == k {
		t.count++ // of several equal chunks, prefer the one that continues the copy
		return out, true
	}
	i, ok := t.at[k]
	if !ok {
		return out, false
	}
	out = t.flush(out)
	t.first, t.count = i, 1
	return out, true
}

// flush appends the current copy.
func (t *tokens) flush(out []byte) []byte {
	if t.count == 0 {
		return out
	}
	out = binary.AppendUvarint(out, uint64(t.count)<<1|1)
	out = binary.AppendVarint(out, int64(t.first-t.copyEnd))
	t.copyEnd, t.count = t.first+t.count, 0
	return out
}

// Encode returns the delta for content of at most SmallLimit bytes.
func (c *Codec) Encode(sig Signature, content []byte) ([]byte, error) {
	if len(content) > SmallLimit {
		return nil, fmt.Errorf("content of %d bytes is too large for Encode, use EncodeTo", len(content))
	}
	t := sig.tokens()
	var out, fresh, copied []byte
	run := 0
	literal := func() {
		if run > 0 {
			out = binary.AppendUvarint(out, uint64(run)<<1)
			run = 0
		}
	}
	err := chunks(bytes.NewReader(content), int64(len(content)), sig.Average, sig.cutter(c.gear), func(b []byte) error {
		k := sig.shorten(c.sums.of(b))
		_, known := t.at[k]
		if known && t.count == 0 { // the current token is one of new bytes
			literal()
		}
		if out, known = t.match(k, out); known {
			copied = append(copied, b...)
			return nil
		}
		out = t.flush(out)
		fresh = append(fresh, b...)
		run += len(b)
		return nil
	})
	if err != nil {
		return nil, err
	}
	out = t.flush(out)
	literal()
	whole := binary.AppendUvarint(nil, uint64(len(out)))
	whole = append(whole, out...)
	if len(fresh) == 0 {
		return whole, nil
	}
	packed, err := c.Against(copied, fresh)
	return append(whole, packed...), err
}

// EncodeTo writes the delta for content of any size, which it reads from r.
func (c *Codec) EncodeTo(w io.Writer, sig Signature, r io.Reader, size int64) error {
	return c.withEncoder(w, func(w io.Writer) error { return c.writeTokens(w, sig, r, size) })
}

// writeTokens writes tokens that are followed by their new bytes.
func (c *Codec) writeTokens(w io.Writer, sig Signature, r io.Reader, size int64) error {
	t := sig.tokens()
	var out, fresh []byte
	literal := func() error {
		if len(fresh) == 0 {
			return nil
		}
		out = binary.AppendUvarint(out, uint64(len(fresh))<<1)
		_, err := w.Write(append(out, fresh...))
		out, fresh = out[:0], fresh[:0]
		return err
	}
	err := chunks(r, size, sig.Average, sig.cutter(c.gear), func(b []byte) error {
		k := sig.shorten(c.sums.of(b))
		_, known := t.at[k]
		if known && t.count == 0 {
			if err := literal(); err != nil {
				return err
			}
		}
		if out, known = t.match(k, out); known {
			if len(out) < 4<<10 {
				return nil
			}
			_, err := w.Write(out)
			out = out[:0]
			return err
		}
		out = t.flush(out)
		fresh = append(fresh, b...)
		if len(fresh) >= maxLiteral {
			return literal()
		}
		return nil
	})
	if err != nil {
		return err
	}
	out = t.flush(out)
	if len(fresh) > 0 {
		return literal()
	}
	_, err = w.Write(out)
	return err
}
