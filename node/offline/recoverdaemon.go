package offline

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/manifest"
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

// Succession describes the next incarnation.
type Succession struct {
	Takeover cluster.Incarnation // with which the node takes the vote by itself; 0 if an operator has decided
	Above    cluster.Incarnation // the newest one that the node has met
	Deposed  []string            // the voters that a takeover has found to be lost
	Token    *pb.PutToken        // the only one that stays valid; may be nil
	Complete manifest.Revision   // up to this revision, a survivor has stored all content

	Applied map[string]manifest.Revision // up to these, the content is in this node's trees
}

// Begin recovers a node that its daemon has just closed for that. It asks no member, because the daemon
// has done so while it still answered its load balancer.
func (s Succession) Begin(cfg config.Config) (_ Recovered, err error) {
	r := &Recovery{dir: datadir.Dir(cfg.DataDir), Now: time.Now}
	if r.lock, err = r.dir.LockWhenFree(); err != nil {
		return Recovered{}, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if err := r.readLog(); err != nil {
		return Recovered{}, err
	}
	if len(s.Deposed) == 0 { // the lost voters may return with their content
		return r.begin(s, nil)
	}
	blobs, err := content.OpenBlobs(r.dir, cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return Recovered{}, err
	}
	defer func() { err = errors.Join(err, blobs.Close()) }()
	// A new store says nothing about the trees.
	if r.file.Store != blobs.ID() && (r.file.Store != "" || s.Complete == 0 && len(s.Applied) == 0) {
		return r.begin(s, nil)
	}
	return r.begin(s, blobs.Has)
}
