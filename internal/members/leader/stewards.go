package leader

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/members/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/raftstore/term"
)

// stewardDeadTimeout is how long a steward may be silent before another member replaces it. It is
// longer than a steward works without a leader (syncer.SureFor), and longer than a deposed
// leader believes that it leads.
const stewardDeadTimeout = 4 * time.Second

// StewardControl names a steward for each shared mount that lacks one. It looks at the
// present state each time, so a change of leaders loses nothing.
type StewardControl struct {
	Self   cluster.NodeID
	Log    raftstore.WithoutFiles
	Peers  *peers.Heartbeats
	Fit    func(tree string) bool // reports whether this node's root of a tree works
	Logger *slog.Logger
}

// Run works until ctx ends.
func (s *StewardControl) Run(ctx context.Context) error {
	return term.Each(ctx, s.Self, s.Log, time.Now, s.step)
}

// step names the missing stewards.
func (s *StewardControl) step(ctx context.Context, since time.Time) {
	if since.IsZero() {
		return
	}
	for _, t := range s.Log.Trees() {
		shares := s.Log.Shares(t.Name)
		for _, m := range shares.Mounts {
			id, ok := NextSteward(shares, m, func(id cluster.NodeID) Life { return s.life(t.Name, id, since) })
			if !ok {
				continue
			}
			err := machine.Commit(ctx, s.Log, term.CommitWithin, &pb.Command{Do: &pb.Command_PutSteward{PutSteward: &pb.PutSteward{
				Tree: t.Name, Mount: m.ID, Node: string(id), Epoch: m.Epoch,
			}}})
			if err != nil {
				s.Logger.Debug("cannot name a steward now", "tree", t.Name, "mount", m.ID, "err", err)
				continue
			}
			s.Logger.Info("a shared tree has another steward", "tree", t.Name, "mount", m.ID, "steward", id, "before", m.Steward, "epoch", m.Epoch+1)
		}
	}
}

// life returns the liveness of a member that is or may become a steward.
func (s *StewardControl) life(tree string, id cluster.NodeID, since time.Time) Life {
	if id == s.Self {
		return Life{Alive: true, Unfit: !s.Fit(tree)}
	}
	if _, ok := s.Log.Member(id); !ok {
		return Life{Dead: true}
	}
	h, alive := s.Peers.Last(id)
	l := Life{Alive: alive, Dead: time.Since(lists.Latest(h.At, since)) > stewardDeadTimeout}
	if !alive {
		return l
	}
	if s.Log.Follows(id) && !h.State.GetRaft() {
		return Life{Alive: true, Unfit: true} // an observer cannot be a steward, because it hears of leaders too late
	}
	fits := func(t *pb.TreeState) bool { return t.GetName() == tree && !t.GetUnfit() }
	l.Unfit = !slices.ContainsFunc(h.State.GetTrees(), fits) // a member that does not mention the tree does not have it
	return l
}
