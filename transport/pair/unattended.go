package pair

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
)

// unattendedHeader marks the calls of a join that a daemon has begun by itself. Older members ignore it.
const unattendedHeader = "gatesync-unattended"

// StaysRemoved is the code with which a member refuses such a join after `gatesync remove`. No other refusal of a join has it.
const StaysRemoved = codes.Unauthenticated

// WithUnattended returns a context whose calls say that no person has asked for the join.
func WithUnattended(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, unattendedHeader, "true")
}

// IsUnattended reports whether an incoming call says so.
func IsUnattended(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, unattendedHeader)) > 0
}
