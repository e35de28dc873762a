package offline

import (
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/transport/pair"
)

const (
	// survivorTimeout is how long a joiner waits for the survivor of a pair to recover.
	survivorTimeout = time.Minute
	// survivorInterval is the pause between two attempts in that time.
	survivorInterval = 500 * time.Millisecond
)

// joinSurvivor repeats a join that has found no quorum, and answers on the node's port meanwhile. If that
// is the address of a pair's voter, the other member calls it and recovers.
func joinSurvivor(ctx context.Context, cfg config.Config, o JoinOptions, noQuorum error) (Made, error) {
	var called atomic.Bool
	key := rand.Text()
	port, err := transport.ListenStandby(transport.StandbyConfig{
		Listen: cfg.Listen, Key: []byte(key), Called: func(string) {}, Host: platform.From(ctx),
		Answer: func([]byte) []byte { called.Store(true); return nil },
	})
	if err != nil {
		return Made{}, noQuorum // `up` or another node has the port
	}
	ctx, cancel := context.WithTimeout(pair.WithKey(ctx, key), survivorTimeout)
	defer cancel()
	defer periodic.InBackground(ctx, port.Run)()
	for {
		made, err := joinOnce(ctx, cfg, o)
		if !called.Load() || !mayBeRecovering(err) || await.For(ctx, survivorInterval) != nil {
			return made, err
		}
	}
}

// mayBeRecovering reports whether a member that is opening its node again can cause an error.
func mayBeRecovering(err error) bool {
	return errors.As(err, new(*transport.UnreachableError)) || errors.Is(err, cluster.ErrNoQuorum) ||
		errors.Is(err, cluster.ErrNotCommitted) || status.Code(err) == codes.Unavailable || status.Code(err) == codes.Canceled
}
