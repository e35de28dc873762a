package content

import (
	"bytes"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/inline"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Inliner decides which content travels inside its log entry. It is safe for concurrent use.
type Inliner struct {
	Log   interface{ Members() []cluster.Member }
	Blobs *Store
	// Health reports whether a member is alive, and whether it says that it cannot write.
	Health func(cluster.NodeID) (alive, stuck bool)
}

// Pack returns the value for Changeset.Content. It returns nil if the content must go through
// Carrier.Spread, which also explains every failure. A nil Inliner packs nothing.
func (in *Inliner) Pack(changes []manifest.Change) []byte {
	if in == nil || !in.membersCanStore() {
		return nil
	}
	packed, _ := inline.Pack(changes, in.read) // Spread meets the same error
	return packed
}

// membersCanStore reports whether a majority is alive and no member is stuck. A node with a full
// disk can refuse pushed content, but not a log entry.
func (in *Inliner) membersCanStore() bool {
	voters, living := 0, 0
	for _, m := range in.Log.Members() {
		alive, stuck := in.Health(m.ID)
		if alive && stuck {
			return false
		}
		if m.Role == cluster.Voter {
			voters++
			if alive {
				living++
			}
		}
	}
	return living >= machine.Majority(voters)
}

func (in *Inliner) read(ref manifest.BlobRef) ([]byte, error) {
	r, err := in.Blobs.Open(ref.Digest)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	content := bytes.NewBuffer(make([]byte, 0, ref.Size+bytes.MinRead)) // for a single read
	_, err = content.ReadFrom(r)
	return content.Bytes(), err
}
