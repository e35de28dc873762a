package target

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"os"
	"slices"

	"github.com/zeebo/blake3"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// sumSize is the length of the sum that a target sends for each entry.
const sumSize = 8

// sumOf returns a short digest of a path and its entry. The root digest shows when two entries
// have the same sum, and the next push has another nonce then.
func sumOf(nonce []byte, p manifest.Path, e manifest.Entry) uint64 {
	b := make([]byte, 0, 256)
	b = append(b, nonce...)
	b = append(b, byte(e.Kind))
	b = binary.AppendUvarint(b, uint64(e.Mode))
	b = binary.AppendUvarint(b, uint64(e.Size))
	b = append(b, e.Digest[:]...)
	b = append(b, p...)
	d := blake3.Sum256(b)
	return binary.BigEndian.Uint64(d[:])
}

const (
	nonceSize = 16
	// maxSummedTrees is the number of trees whose sums are kept. When a folder goes to several targets,
	// all but the first still have the tree before the last one.
	maxSummedTrees = 2
)

// pushedSums are the sums of the trees that a source has pushed last. A target that has one of them
// names it instead of listing its entries. Without them a push has the same result.
//
// Their file has the digest of the rest, the nonce, and then for each tree its root digest, the length
// of its sums (4 bytes), and these.
type pushedSums struct {
	file    string // "": they are not kept
	nonce   []byte
	trees   []treeSums // newest first
	changed bool
}

type treeSums struct{ root, sums []byte }

// loadPushedSums returns no sums and a new nonce if the source has kept none, or damaged ones.
func loadPushedSums(src Source) *pushedSums {
	s := &pushedSums{nonce: make([]byte, nonceSize)}
	_, _ = rand.Read(s.nonce) // never fails
	if f := folderOf(src); f != nil && f.digests.file != "" {
		s.file = f.digests.file + ".sums"
	}
	body, ok := readSummed(s.file, "")
	if !ok {
		return s
	}
	b := bytes.NewBuffer(body)
	s.nonce = b.Next(nonceSize)
	for b.Len() >= manifest.DigestSize+4 {
		root, length := b.Next(manifest.DigestSize), binary.BigEndian.Uint32(b.Next(4))
		s.trees = append(s.trees, treeSums{root, b.Next(int(length))})
	}
	return s
}

// roots returns the root digests of the trees but one.
func (s *pushedSums) roots(except []byte) [][]byte {
	others := lists.Filter(s.trees, func(t treeSums) bool { return !bytes.Equal(t.root, except) })
	return lists.Map(others, func(t treeSums) []byte { return t.root })
}

// of returns the sums of a tree, or nil.
func (s *pushedSums) of(root []byte) []byte {
	found, _ := lists.Find(s.trees, func(t treeSums) bool { return bytes.Equal(t.root, root) })
	return found.sums
}

// add makes a tree the newest one.
func (s *pushedSums) add(root, sums []byte) {
	older := slices.DeleteFunc(s.trees, func(t treeSums) bool { return bytes.Equal(t.root, root) })
	s.trees, s.changed = append([]treeSums{{root, sums}}, older[:min(len(older), maxSummedTrees-1)]...), true
}

func (s *pushedSums) save() {
	if s.file == "" || !s.changed {
		return
	}
	b := slices.Clone(s.nonce)
	for _, t := range s.trees {
		b = append(binary.BigEndian.AppendUint32(append(b, t.root...), uint32(len(t.sums))), t.sums...)
	}
	_ = writeSummed(s.file, "", b) // the next push takes longer without it
}

// forget is called after a failure, of which the sums or their nonce may be the cause.
func (s *pushedSums) forget() {
	_ = os.Remove(s.file) // there may be none
}
