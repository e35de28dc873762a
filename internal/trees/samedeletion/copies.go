package samedeletion

import (
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// member is what this node knows about a member.
type member struct {
	cluster.Member
	alive bool
	state *pb.NodeState // the last one; nil if the member was never heard
}

// announcement is the digest of a node's deletions.
type announcement struct {
	node     cluster.NodeID
	observer bool
	digest   string
}

// announcedCopy is a Copy whose sets are known by their digests only.
type announcedCopy struct {
	name          string
	announcements []announcement
}

// copiesOf lists the copies of a tree. In doubt a member has the tree, so that silence never
// makes a minority a majority.
func copiesOf(tree string, members []member, shares cluster.Shares) (copies []announcedCopy) {
	mounts := map[string]int{}
	for _, m := range members {
		state := lists.Named(m.state.GetTrees(), tree)
		_, opened := shares.Of(m.ID) // a node does not report a tree whose mount hangs at its start
		if m.Witness || state == nil && m.state != nil && !opened {
			continue
		}
		mount, shared := shares.MountOf(m.ID)
		at, known := mounts[mount.ID]
		if !known {
			at, copies = len(copies), append(copies, announcedCopy{name: m.Name})
		}
		if shared {
			mounts[mount.ID] = at
		}
		if digest := state.GetDeletions(); m.alive && len(digest) > 0 {
			copies[at].name = m.Name
			copies[at].announcements = append(copies[at].announcements, announcement{m.ID, m.Role == cluster.Follower, string(digest)})
		}
	}
	return copies
}
