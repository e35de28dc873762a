package blocks

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

const (
	// minSize and maxSize bound the size of blocks.
	minSize = 1 << 10
	maxSize = 1 << 20
	// fewBlocks is about how many blocks a large file has at most.
	fewBlocks = 128 << 10
	// entrySize is how many bytes a block takes in the encoded list.
	entrySize = 12
)

// ErrMalformed means that the bytes are not an encoded List.
var ErrMalformed = errors.New("malformed list of blocks")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// block is a part of a version. It begins where the one before it ends.
type block struct {
	length  uint32
	rolling uint32 // CRC-32C; see roller
	second  uint32 // CRC-32
}

func newBlock(b []byte) block {
	return block{uint32(len(b)), crc32.Checksum(b, castagnoli), crc32.ChecksumIEEE(b)}
}

// probably reports whether b has the content of the block. Half of the sums is enough where
// only a few places are tried.
func (k block) probably(b []byte) bool { return crc32.Checksum(b, castagnoli) == k.rolling }

// is reports whether b matches both sums of the block. A search through all offsets needs both.
func (k block) is(b []byte) bool { return k.probably(b) && crc32.ChecksumIEEE(b) == k.second }

// List describes a version by its blocks.
type List struct {
	size   int // of most blocks; the others are shorter
	blocks []block
}

// sizeFor returns the block size for a version. Short blocks waste less around an edit.
func sizeFor(length int64) int {
	size := minSize
	for size < maxSize && int64(size)*fewBlocks < length {
		size *= 2
	}
	return size
}

// Encode returns the list as bytes, for Parse.
func (l *List) Encode() []byte {
	b := binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(l.blocks)*entrySize), uint32(l.size))
	for _, k := range l.blocks {
		b = binary.BigEndian.AppendUint32(b, k.length)
		b = binary.BigEndian.AppendUint32(b, k.rolling)
		b = binary.BigEndian.AppendUint32(b, k.second)
	}
	return b
}

// Parse reverses Encode.
func Parse(b []byte) (*List, error) {
	if len(b) < 4 || (len(b)-4)%entrySize != 0 {
		return nil, ErrMalformed
	}
	l := &List{size: int(binary.BigEndian.Uint32(b)), blocks: make([]block, (len(b)-4)/entrySize)}
	if l.size < minSize || l.size > maxSize || l.size&(l.size-1) != 0 {
		return nil, ErrMalformed
	}
	for i := range l.blocks {
		e := b[4+i*entrySize:]
		k := block{binary.BigEndian.Uint32(e), binary.BigEndian.Uint32(e[4:]), binary.BigEndian.Uint32(e[8:])}
		if k.length == 0 || int(k.length) > l.size {
			return nil, ErrMalformed
		}
		l.blocks[i] = k
	}
	return l, nil
}
