package cluster

import (
	"crypto/rand"
	"encoding/binary"
	"strconv"
)

// Incarnation numbers the foundings of a cluster. `init` begins the first one, and `recover`
// and `restore-cluster` begin the next. The greater of two incarnations is the newer. The low bits
// are random. So two nodes that were both recovered by mistake have different incarnations, and one
// of them yields.
type Incarnation uint64

// FirstIncarnation is the incarnation that `init` begins.
const FirstIncarnation Incarnation = 1

const incarnationTail = 32 // bits

// Number returns the incarnation without its random bits: 1, 2, 3 …
func (i Incarnation) Number() uint64 {
	if i < 1<<incarnationTail {
		return max(uint64(i), 1)
	}
	return uint64(i >> incarnationTail)
}

// Next returns a new incarnation that follows i.
func (i Incarnation) Next() Incarnation {
	var tail [4]byte
	_, _ = rand.Read(tail[:]) // never fails (crypto/rand)
	tail[0] |= 0x80           // lower tails mark a recovery without an operator
	return Incarnation((i.Number()+1)<<incarnationTail | uint64(binary.BigEndian.Uint32(tail[:])))
}

func (i Incarnation) String() string { return strconv.FormatUint(i.Number(), 10) }
