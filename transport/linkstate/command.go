package linkstate

import (
	"context"
	"time"

	"google.golang.org/grpc/metadata"
)

// defaultTimeoutKey is a header of a command's calls. An older daemon ignores it.
const defaultTimeoutKey = "gatesync-default-timeout"

// briefTimeout is the longest timeout of a call that only asks for the present state.
const briefTimeout = 10 * time.Second

// MarkDefaultTimeout tells the daemon that the user has not chosen the timeouts in the calls with this context.
func MarkDefaultTimeout(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, defaultTimeoutKey, "true")
}

// IsDefaultTimeout reports whether the timeout of a call to the daemon may count from the last progress.
func IsDefaultTimeout(ctx context.Context, timeout time.Duration) bool {
	return timeout > briefTimeout && len(metadata.ValueFromIncomingContext(ctx, defaultTimeoutKey)) > 0
}

// WithCommandTimeout limits a call to the daemon. A timeout that the user has chosen is fixed, and a default one is like WithTimeout.
func (s *Links) WithCommandTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if !IsDefaultTimeout(ctx, timeout) {
		return context.WithTimeout(ctx, timeout)
	}
	return s.WithTimeout(ctx, timeout)
}
