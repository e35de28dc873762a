package offline

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// RunningNode has the open parts of a daemon, which a Recovery would otherwise open by itself.
type RunningNode struct {
	Log   *raftstore.Store
	Has   func(manifest.Digest) bool
	Dial  func(ctx context.Context, address string) (*grpc.ClientConn, cluster.NodeID, error)
	State func(context.Context) *pb.NodeState
}

// RecoveryFacts reads the log and asks the other members, like OpenRecovery.
func (n RunningNode) RecoveryFacts(ctx context.Context, cfg config.Config) (RecoveryFacts, error) {
	r := &Recovery{dir: datadir.Dir(cfg.DataDir), Now: time.Now, running: &n}
	err := r.open(ctx, cfg)
	return r.Facts, err
}

// RecoverClosed recovers a node that its daemon has just closed for that. It asks no member, because the daemon
// has done so while it still answered its load balancer. keep is a token that stays valid, or nil. takeover is the
// incarnation with which the node takes the vote by itself, or 0 if an operator has decided.
func RecoverClosed(cfg config.Config, keep *pb.PutToken, takeover cluster.Incarnation) (_ Recovered, err error) {
	r := &Recovery{dir: datadir.Dir(cfg.DataDir), Now: time.Now}
	if r.lock, err = r.dir.LockWhenFree(); err != nil {
		return Recovered{}, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if err := r.readLog(); err != nil {
		return Recovered{}, err
	}
	return r.begin(keep, takeover)
}
