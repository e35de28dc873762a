package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

// maxRollbackSearch is how many revisions are searched for the rollback of a rollout.
const maxRollbackSearch = 1000

// TakenBackBy returns the commit that took back rev, or the newest such commit if rev
// is 0. It returns nil if there is none.
func (c Client) TakenBackBy(ctx context.Context, tree string, rev manifest.Revision) (found *manifest.Commit, err error) {
	err = c.Commits(ctx, &pb.LogRequest{Tree: tree, Limit: maxRollbackSearch}, func(commit manifest.Commit) error {
		if commit.TakesBack != 0 && (rev == 0 && found == nil || rev != 0 && commit.TakesBack <= rev && rev < commit.Revision) {
			found = &commit
		}
		return nil
	})
	return found, err
}

// AwaitRolloutEnd waits for the end of the rollout of a revision. It returns the commit that rolled it
// back, or nil if all nodes may apply it. Each step may take as long as the rules say, plus
// the timeout.
func (c Client) AwaitRolloutEnd(ctx context.Context, tree string, rev manifest.Revision, timeout time.Duration) (*manifest.Commit, error) {
	last, newest, since := "", uint64(0), time.Now()
	for {
		s, err := Status(ctx, c)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(s.Rollouts, func(r status.RolloutStatus) bool { return r.Tree == tree && r.From <= uint64(rev) })
		known := s.Revision >= uint64(rev) // else this node has yet to hear of the rollout
		if known && i < 0 {
			return c.TakenBackBy(ctx, tree, rev)
		}
		if i >= 0 && s.Rollouts[i].To != newest { // an earlier change may go on without this one
			newest = s.Rollouts[i].To
			if back, err := c.TakenBackBy(ctx, tree, rev); back != nil || err != nil {
				return back, err
			}
		}
		var r status.RolloutStatus
		if i >= 0 {
			r = s.Rollouts[i]
		}
		if now := fmt.Sprint(r.State, r.Nodes); now != last {
			last, since = now, time.Now()
		}
		switch unchanged := time.Since(since); {
		case r.State == manifest.RolloutPaused.String() && unchanged > time.Second: // this node may not know yet that it has resumed
			return nil, fmt.Errorf("the rollout is paused: %s", r.Why)
		case unchanged > timeout+time.Duration(r.HealthFor*float64(time.Second)):
			return nil, errors.New("the rollout is stuck: see `gatesync rollout status`")
		}
		if err := wait.For(ctx, 500*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// Revisions names a range of revisions: "revision 7", "revisions 7 to 9".
func Revisions(from, to uint64) string {
	if from == to {
		return fmt.Sprintf("revision %d", to)
	}
	return fmt.Sprintf("revisions %d to %d", from, to)
}

// Rollout says how an edit reaches the nodes.
type Rollout struct {
	Rules  *manifest.RolloutRules // nil uses the settings of the tree
	AtOnce bool                   // to all nodes at once, regardless of the settings
}

// AwaitRollout waits until the rollout of a revision is complete. It fails if the revision was taken back.
func (c Client) AwaitRollout(ctx context.Context, tree string, rev manifest.Revision, timeout time.Duration) error {
	stop := c.reportWaiting(ctx, &pb.WaitRequest{Revision: uint64(rev), Tree: tree})
	back, err := c.AwaitRolloutEnd(ctx, tree, rev, timeout)
	stop()
	switch {
	case err != nil:
		return fmt.Errorf("revision %d is committed, and not all nodes have it: %w", rev, err)
	case back != nil:
		return fmt.Errorf("revision %d was taken back on all nodes by revision %d: %s", rev, back.Revision, back.Message)
	}
	return nil
}
