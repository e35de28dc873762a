package opener

import (
	"hash/maphash"

	"github.com/gatesync/gatesync/manifest"
)

// contentHistory remembers which content each path has held, as a hash of 8 bytes. A lookup collides
// once in 2^64 times. Then an edit is saved as a conflict although the cluster knows its
// content.
type contentHistory struct {
	seed maphash.Seed
	held map[uint64]struct{}
	upTo manifest.Revision // that it was told of
}

// heldContent identifies a file or a symlink at a path.
type heldContent struct {
	path   manifest.Path
	kind   manifest.Kind
	size   int64
	digest manifest.Digest
	target string
}

func newFormers() *contentHistory {
	return &contentHistory{seed: maphash.MakeSeed(), held: map[uint64]struct{}{}}
}

// add takes the commits after upTo. now is the newest revision.
func (f *contentHistory) add(commits []manifest.Commit, now manifest.Revision) {
	for _, c := range commits {
		for _, ch := range c.Changes {
			for _, e := range []manifest.Entry{ch.Old.Entry, ch.New} {
				if e.IsLeaf() {
					f.held[f.key(ch.Path, e)] = struct{}{}
				}
			}
		}
	}
	f.upTo = max(f.upTo, now)
}

// has reports whether a path has held this file or symlink.
func (f *contentHistory) has(p manifest.Path, e manifest.Entry) bool {
	_, ok := f.held[f.key(p, e)]
	return ok
}

func (f *contentHistory) key(p manifest.Path, e manifest.Entry) uint64 {
	return maphash.Comparable(f.seed, heldContent{p, e.Kind, e.Size, e.Digest, e.Target})
}
