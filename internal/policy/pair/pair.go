package pair

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/gatesync/gatesync/cluster"
)

// keyHeader carries the key in all calls of a join. Older members ignore it.
const keyHeader = "gatesync-address-key"

// Other returns the other member, if exactly two take part in Raft and self is one of them.
func Other(members []cluster.Member, self cluster.NodeID) (cluster.Member, bool) {
	raft := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return m.Role == cluster.Follower })
	i := slices.IndexFunc(raft, func(m cluster.Member) bool { return m.ID == self })
	if len(raft) != 2 || i < 0 {
		return cluster.Member{}, false
	}
	return raft[1-i], true
}

// Unwritable begins the entry of NodeState.Stuck by which a node reports a full or failing data disk.
// Other versions send the same text.
const Unwritable = "the data directory cannot be written"

// VoterFull reports whether the other member of a pair votes and reports such a disk.
func VoterFull(other cluster.Member, stuck []string) bool {
	return other.Role == cluster.Voter && slices.ContainsFunc(stuck, func(s string) bool { return strings.HasPrefix(s, Unwritable) })
}

// WithKey returns a context whose calls carry the key with which this machine's port answers.
func WithKey(ctx context.Context, key string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, keyHeader, key)
}

// CallerKey returns the key of an incoming call, or "".
func CallerKey(ctx context.Context) string {
	if keys := metadata.ValueFromIncomingContext(ctx, keyHeader); len(keys) == 1 {
		return keys[0]
	}
	return ""
}

// absentHeader carries the addresses of a joiner's list that do not answer.
const absentHeader = "gatesync-absent-bin"

// WithAbsent returns a context whose calls also name a listed address that does not answer.
func WithAbsent(ctx context.Context, address string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, absentHeader, address)
}

// Unknown returns an absent address of an incoming call that is neither a member's nor a seed, or "".
func Unknown(ctx context.Context, members []cluster.Member, seeds []string) string {
	for _, address := range metadata.ValueFromIncomingContext(ctx, absentHeader) {
		if !slices.Contains(seeds, address) && !slices.ContainsFunc(members, func(m cluster.Member) bool { return m.Address == address }) {
			return address
		}
	}
	return ""
}
