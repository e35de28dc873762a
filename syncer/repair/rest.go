package repair

import (
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// maxListed keeps a Rest small enough for an extended attribute.
const maxListed = 150

// Rest describes the held changes that a restore has left in a shared directory. It is stored there as JSON.
type Rest struct {
	Changes []uint32 `json:"changes,omitempty"` // checksums
	// UpTo is set if the list is incomplete. Then the deletion of any entry up to this revision belongs to the rest.
	UpTo manifest.Revision `json:"up_to,omitempty"`
}

// RestOf describes some changes. Edits are listed first, because UpTo covers only deletions.
func RestOf(changes []manifest.Change) (r Rest) {
	for _, deletions := range []bool{false, true} {
		for _, c := range changes {
			switch {
			case c.New.Absent() != deletions:
			case len(r.Changes) < maxListed:
				r.Changes = append(r.Changes, checksum(c))
			case deletions:
				r.UpTo = max(r.UpTo, c.Expect)
			}
		}
	}
	return r
}

// Has reports whether a change belongs to the rest.
func (r Rest) Has(c manifest.Change) bool {
	return len(r.Changes) > 0 && (c.New.Absent() && c.Expect <= r.UpTo || slices.Contains(r.Changes, checksum(c)))
}

func checksum(c manifest.Change) uint32 {
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%s\x00%d %d %x", string(c.Path), c.Expect, c.New.Kind, c.New.Digest[:]))
}
