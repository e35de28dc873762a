package transfer

import (
	"encoding/binary"
	"slices"
	"sort"
	"strings"
)

// sumTable is what a sender remembers of its files. It has sorted rows of one length, so a run need not decode it.
// A row has a stamp, the permissions that only the mask of the access list has, and a sum.
type sumTable string

const (
	stampSize = 40
	rowSize   = stampSize + 1 + sumSize
)

func (s stamp) appendTo(b []byte) []byte {
	for _, field := range []uint64{s.ID.Ino, s.ID.Dev, uint64(s.Size), uint64(s.MTime), uint64(s.CTime)} {
		b = binary.BigEndian.AppendUint64(b, field)
	}
	return b
}

// find returns no sum if the file is unknown or has changed.
func (t sumTable) find(s stamp) (_ sum, maskOnly uint8) {
	key := s.appendTo(make([]byte, 0, stampSize))
	row := t[rowSize*sort.Search(len(t)/rowSize, func(i int) bool { return string(t[i*rowSize:]) >= string(key) }):]
	if len(row) < rowSize || string(row[:stampSize]) != string(key) {
		return "", 0
	}
	return sum(row[stampSize+1 : rowSize]), row[stampSize]
}

func tableOf(offers []*offer) sumTable {
	rows := make([]string, len(offers))
	for i, o := range offers {
		if o.sum != "" {
			rows[i] = string(append(o.stamp.appendTo(make([]byte, 0, rowSize)), o.maskOnly)) + string(o.sum)
		}
	}
	slices.Sort(rows)
	return sumTable(strings.Join(rows, ""))
}
