package delta

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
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
	var out, fresh, copied []byte
	err := c.tokenize(sig, bytes.NewReader(content), int64(len(content)), tokenSink{
		longest: math.MaxInt,
		copied:  func(chunk []byte) { copied = append(copied, chunk...) },
		write: func(tokens, literal []byte) error {
			out, fresh = append(out, tokens...), append(fresh, literal...)
			return nil
		},
	})
	if err != nil {
		return nil, err
	}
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
	return withEncoder(&c.plain, w, func(w io.Writer) error { return c.writeTokens(w, sig, r, size) })
}

// writeTokens writes tokens that are followed by their new bytes.
func (c *Codec) writeTokens(w io.Writer, sig Signature, r io.Reader, size int64) error {
	return c.tokenize(sig, r, size, tokenSink{
		longest: maxLiteral,
		copied:  func([]byte) {},
		write: func(tokens, literal []byte) error {
			_, err := w.Write(append(tokens, literal...))
			return err
		},
	})
}

// tokenSink takes the parts of a delta. Its functions must not keep the slices.
type tokenSink struct {
	longest int                                // a token of new bytes ends when it has so many
	copied  func(chunk []byte)                 // gets each chunk that the old version has
	write   func(tokens, literal []byte) error // literal has the new bytes of the last token, if there are any
}

// tokenize compares content with a signature.
func (c *Codec) tokenize(sig Signature, r io.Reader, size int64, sink tokenSink) error {
	t := sig.tokens()
	var out, fresh []byte
	send := func() error {
		if len(fresh) > 0 {
			out = binary.AppendUvarint(out, uint64(len(fresh))<<1)
		}
		err := sink.write(out, fresh)
		out, fresh = out[:0], fresh[:0]
		return err
	}
	err := chunks(r, size, sig.Average, sig.cutter(c.gear), func(b []byte) error {
		var known bool
		if out, known = t.match(sig.shorten(sumOf(b)), out); known {
			sink.copied(b)
		} else {
			out, fresh = t.flush(out), append(fresh, b...)
		}
		if len(fresh) >= sink.longest || known && (len(fresh) > 0 || len(out) >= 4<<10) {
			return send()
		}
		return nil
	})
	if err != nil {
		return err
	}
	out = t.flush(out)
	return send()
}
