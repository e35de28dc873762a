package target

import (
	"encoding/binary"
	"encoding/json"
	"os"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// footprint is a checksum over the stat results of all paths of a tree. While it stays the same, the
// tree has the same root digest and need not be read. It is a sum of digests, so the order of the
// paths does not matter.
type footprint [4]uint64

// add adds a path.
func (f *footprint) add(p manifest.Path, kind vfs.Kind, mode uint32, s stamp) {
	f.merge(footprintOf(p, kind, mode, s))
}

// remove undoes add for a path.
func (f *footprint) remove(p manifest.Path, kind vfs.Kind, mode uint32, s stamp) {
	for i, n := range footprintOf(p, kind, mode, s) {
		f[i] -= n
	}
}

func footprintOf(p manifest.Path, kind vfs.Kind, mode uint32, s stamp) (f footprint) {
	b := make([]byte, 0, 192)
	b = binary.BigEndian.AppendUint32(append(b, byte(kind)), mode)
	for _, n := range []int64{s.Ino, s.Size, s.MTime, s.CTime} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	f.note(append(b, p...))
	return f
}

// note adds anything else that must stay the same.
func (f *footprint) note(b []byte) {
	d := manifest.DigestOf(b)
	for i := range f {
		f[i] += binary.BigEndian.Uint64(d[8*i:])
	}
}

// noteError changes the footprint if a path could not be read.
func (f *footprint) noteError(err error) {
	if err != nil {
		f.note([]byte(err.Error()))
	}
}

func (f *footprint) merge(o footprint) {
	for i := range f {
		f[i] += o[i]
	}
}

// stampOf returns the stamp of a path. Of a directory only its identity counts, because every
// change in it changes its times.
func stampOf(st vfs.Stat) stamp {
	if st.Kind == manifest.Dir {
		return stamp{Ino: int64(st.Ino), Size: st.Volume}
	}
	return stamp{int64(st.Ino), st.Size, st.MTime, st.CTime}
}

// knownRoot is the cached root digest of a tree. It is valid while the tree has the same footprint.
type knownRoot struct {
	Footprint footprint `json:"footprint"`
	Rules     []byte    `json:"rules,omitempty"` // by which a folder was adapted to its target
	Root      []byte    `json:"root"`
	Entries   uint64    `json:"entries"`
	Bytes     int64     `json:"bytes"`
}

// readKnownRoot returns false if the file is missing or damaged.
func readKnownRoot(file string) (k knownRoot, ok bool) {
	b, err := os.ReadFile(file)
	return k, err == nil && json.Unmarshal(b, &k) == nil
}

func (k knownRoot) write(file string) error {
	b, _ := json.Marshal(k) // numbers and bytes can always be encoded
	return writeCache(file, b)
}
