package tree

import (
	"path"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore"
)

// maxVersions is how many earlier versions of an artifact are remembered. A gateway that
// refuses one version after the other still runs the one from before.
const maxVersions = 16

// versionHistory knows the earlier versions of the artifacts of a tree. It reads the history at the
// first question, and later only what is new. Safe for concurrent use.
type versionHistory struct {
	tree string
	log  *raftstore.Store

	mu   sync.Mutex
	upTo manifest.Revision
	of   map[manifest.Path][]manifest.Entry
}

// Earlier returns the earlier versions of an artifact, newest first.
func (v *versionHistory) Earlier(p manifest.Path) []manifest.Entry {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := v.log.Revision()
	commits, _ := v.log.Since(v.tree, max(v.upTo, v.log.Oldest()-1))
	for _, c := range commits {
		for _, ch := range c.Changes {
			old := ch.Old.Entry
			if old.Kind != manifest.File || path.Ext(ch.Path.Base()) != ".xml" || old.SameContent(ch.New) {
				continue
			}
			all := slices.Insert(v.of[ch.Path], 0, old)
			v.of[ch.Path] = all[:min(len(all), maxVersions)]
		}
	}
	v.upTo = max(v.upTo, now)
	return slices.Clone(v.of[p])
}
