package transfer

import (
	"encoding/binary"
	"hash/fnv"
	"slices"
	"sort"
	"strings"
)

// sumTable is what an end remembers of its files. It has sorted rows of one length, so a run need not decode it.
// A row has a key, a stamp, the permissions that only the mask of the access list has, and a sum.
// The sender's key is the inode number, and the receiver's is a hash of the path.
type sumTable string

const (
	keySize   = 8
	stampSize = 40
	rowSize   = keySize + stampSize + 1 + sumSize
)

// row is a row of a sumTable, or "".
type row string

func rowStart(b []byte, key uint64, s stamp) []byte {
	for _, field := range []uint64{key, s.ID.Ino, s.ID.Dev, uint64(s.Size), uint64(s.MTime), uint64(s.CTime)} {
		b = binary.BigEndian.AppendUint64(b, field)
	}
	return b
}

func newRow(key uint64, s stamp, maskOnly uint8, content sum) string {
	if len(content) != sumSize {
		return ""
	}
	return string(append(rowStart(make([]byte, 0, rowSize), key, s), maskOnly)) + string(content)
}

func newTable(rows []string) sumTable {
	slices.Sort(rows)
	return sumTable(strings.Join(rows, ""))
}

func (r row) field(i int) uint64 { return binary.BigEndian.Uint64([]byte(r[8*i : 8*i+8])) }

// beginning returns the first row with a prefix.
func (t sumTable) beginning(prefix []byte) row {
	rest := t[rowSize*sort.Search(len(t)/rowSize, func(i int) bool { return string(t[i*rowSize:]) >= string(prefix) }):]
	if len(rest) < rowSize || string(rest[:len(prefix)]) != string(prefix) {
		return ""
	}
	return row(rest[:rowSize])
}

// find returns no sum if the sender's file is unknown or has changed.
func (t sumTable) find(s stamp) (_ sum, maskOnly uint8) {
	r := t.beginning(rowStart(make([]byte, 0, rowSize), s.ID.Ino, s))
	if r == "" {
		return "", 0
	}
	return sum(r[rowSize-sumSize:]), r[keySize+stampSize]
}

func tableOf(offers []*offer) sumTable {
	rows := make([]string, len(offers))
	for i, o := range offers {
		rows[i] = newRow(o.stamp.ID.Ino, o.stamp, o.maskOnly, o.sum)
	}
	return newTable(rows)
}

// pathKey may be the same for two paths. One of them is then read again, and saved when it is replaced.
func pathKey(path string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(path)) // it never fails
	return h.Sum64()
}

// at returns what a copy has brought to a path.
func (c *records) at(path string) brought {
	if b, changed := c.Brought[path]; changed {
		return b
	}
	r := c.table.beginning(binary.BigEndian.AppendUint64(make([]byte, 0, keySize), pathKey(path)))
	if r == "" {
		return brought{}
	}
	id := identity{Ino: r.field(1), Dev: r.field(2)}
	return brought{sum(r[rowSize-sumSize:]), stamp{id, int64(r.field(3)), int64(r.field(4)), int64(r.field(5))}}
}

// compact moves Brought into the table.
func (c *records) compact() {
	var rows []string
	changed := map[uint64]bool{}
	for path, b := range c.Brought {
		key := pathKey(path)
		rows, changed[key] = append(rows, newRow(key, b.Stamp, 0, b.Sum)), true
	}
	for rest := c.table; len(rest) >= rowSize; rest = rest[rowSize:] {
		if !changed[row(rest).field(0)] {
			rows = append(rows, string(rest[:rowSize]))
		}
	}
	c.table = newTable(rows)
	clear(c.Brought)
}
