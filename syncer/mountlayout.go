package syncer

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// layoutMark precedes the checksum of a root's submounts in its nonce. A tree has one steward for all of
// its submounts, so nodes that share one of them must share all.
const layoutMark = "-in-"

// layoutSuffix returns the part of a nonce that describes the submounts of a root.
func layoutSuffix(root vfs.FS) (string, error) {
	dirs := root.Capabilities().Submounts
	if dirs == "" {
		return "", nil
	}
	layout := []byte(dirs)
	if list := dirs.List(); len(list) > 1 { // a nonce in one of them does not prove that the others are the same
		for _, dir := range list {
			st, err := root.Lstat(dir)
			if err != nil {
				return "", err
			}
			layout = fmt.Appendln(layout, st.Ino)
		}
	}
	return fmt.Sprintf("%s%08x", layoutMark, crc32.ChecksumIEEE(layout)), nil
}

func layoutOf(nonce string) string {
	_, rest, _ := strings.Cut(nonce, layoutMark)
	layout, _, _ := strings.Cut(rest, "-")
	return layout
}

// withOtherLayout returns the mates whose submounts differ from this node's.
func (s mountView) withOtherLayout(mates []cluster.NodeID) []cluster.NodeID {
	return slices.DeleteFunc(slices.Clone(mates), func(id cluster.NodeID) bool { return layoutOf(s.found[id]) == layoutOf(s.nonce) })
}

// submounts returns those of the root that was opened last. The caller holds p.mu.
func (p *mountDetector) submounts() manifest.Subtrees {
	if p.root == nil {
		return ""
	}
	return p.root.FS.Capabilities().Submounts
}
