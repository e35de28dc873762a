package delta

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
)

const (
	// sumSize is the length of the sum of one chunk.
	sumSize = 6
	// briefSum is that length in a brief signature, which has briefChunks at most. A new chunk is
	// taken for one of them once in 130,000 times.
	briefSum    = 3
	briefChunks = 128
	// MaxChunks bounds a signature. It is enough for 1 TiB in the longest chunks.
	MaxChunks = 1 << 26
)

var (
	// ErrMalformed means that the input is no signature or delta, or its result is larger than
	// the caller allows.
	ErrMalformed = errors.New("malformed delta")
	// ErrShort means that the content is shorter than announced.
	ErrShort = errors.New("content is shorter than announced")
)

type sum [sumSize]byte

// sumOf returns the sum of a chunk. It need not be a digest, because after a false match
// the whole content is sent. So it is made with instructions of the processor, which
// cost far less.
func sumOf(b []byte) (s sum) {
	binary.BigEndian.PutUint32(s[:], crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
	binary.BigEndian.PutUint16(s[4:], uint16(crc32.ChecksumIEEE(b)))
	return s
}

// Signature describes an old version to a sender that does not have it.
type Signature struct {
	Average int  // length of the chunks
	archive bool // cut by a ZipCutter; on the wire, the average is odd then
	brief   bool // the sums are short; on the wire, 2 is added to the average then
	sums    []sum
}

// Brief returns a signature with shorter sums, if it has few. Older senders do not understand it.
func (s Signature) Brief() Signature {
	if len(s.sums) > briefChunks {
		return s
	}
	s.brief, s.sums = true, slices.Clone(s.sums)
	for i, c := range s.sums {
		s.sums[i] = s.shorten(c)
	}
	return s
}

func (s Signature) sumSize() int {
	if s.brief {
		return briefSum
	}
	return sumSize
}

// shorten returns the part of a sum that the signature has.
func (s Signature) shorten(c sum) sum {
	clear(c[s.sumSize():])
	return c
}

// cutter returns the function that cuts a new version as the old one was.
func (s Signature) cutter(g *gear) func([]byte) int {
	plain := func(b []byte) int { return g.cut(b, s.Average) }
	if s.archive {
		return NewZipCutter(s.Average/spread, math.MaxInt, plain).Cut
	}
	return plain
}

// Chunks returns their number.
func (s Signature) Chunks() int { return len(s.sums) }

// Append appends the wire form of the signature to b.
func (s Signature) Append(b []byte) []byte {
	avg := uint64(s.Average)
	if s.archive {
		avg |= 1
	}
	if s.brief {
		avg |= 2
	}
	b = binary.AppendUvarint(b, avg)
	for _, c := range s.sums {
		b = append(b, c[:s.sumSize()]...)
	}
	return b
}

// ParseSignature decodes the output of Append.
func ParseSignature(b []byte) (Signature, error) {
	avg, n := binary.Uvarint(b)
	s := Signature{archive: avg&1 != 0, brief: avg&2 != 0}
	size := s.sumSize()
	avg &^= 3
	if n <= 0 || avg < minAverage || avg > maxAverage || avg&(avg-1) != 0 || (len(b)-n)%size != 0 {
		return Signature{}, fmt.Errorf("%w: no signature", ErrMalformed)
	}
	s.Average, s.sums = int(avg), make([]sum, (len(b)-n)/size)
	for i := range s.sums {
		copy(s.sums[i][:size], b[n+i*size:])
	}
	return s, nil
}

// Base is an old version at the end that has it, with the start of each chunk and the
// end of the content.
type Base struct {
	io.ReaderAt
	offsets []int64
}

// Sign cuts an old version of size bytes into chunks. It reads the content from r.
// Patch later reads it through at, which the Base keeps.
func (c *Codec) Sign(r io.Reader, size int64, at io.ReaderAt) (Signature, Base, error) {
	return c.sign(Signature{Average: AverageFor(size)}, r, size, at)
}

// SignArchive is Sign, but cuts a zip at its entries. Older senders do not understand such
// a signature.
func (c *Codec) SignArchive(r io.Reader, size int64, at io.ReaderAt) (Signature, Base, error) {
	in := bufio.NewReader(r)
	head, _ := in.Peek(len(zipHeader)) // an error comes again when it is read
	return c.sign(Signature{Average: AverageFor(size), archive: string(head) == zipHeader}, in, size, at)
}

func (c *Codec) sign(sig Signature, r io.Reader, size int64, at io.ReaderAt) (Signature, Base, error) {
	base := Base{ReaderAt: at, offsets: []int64{0}}
	var end int64
	err := chunks(r, size, sig.Average, sig.cutter(c.gear), func(b []byte) error {
		if len(sig.sums) == MaxChunks {
			return fmt.Errorf("%w: more than %d chunks", ErrMalformed, MaxChunks)
		}
		end += int64(len(b))
		sig.sums = append(sig.sums, sumOf(b))
		base.offsets = append(base.offsets, end)
		return nil
	})
	return sig, base, err
}

// span returns the position and the length of count chunks, beginning with the chunk
// first.
func (b Base) span(first, count uint64) (off, size int64, err error) {
	n := uint64(max(len(b.offsets)-1, 0))
	if first > n || count > n-first {
		return 0, 0, fmt.Errorf("%w: chunk %d of %d", ErrMalformed, first+count, n)
	}
	return b.offsets[first], b.offsets[first+count] - b.offsets[first], nil
}
