package pair

import (
	"context"
	"slices"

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
