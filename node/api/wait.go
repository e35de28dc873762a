package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/wait"
)

// Wait waits until the gateway of every live member has loaded a revision, and every target has
// it, if asked for that. It ends early if only a person can help.
func (s *localService) Wait(ctx context.Context, req *pb.WaitRequest) (*pb.WaitResponse, error) {
	if s.cfg.Idle {
		return nil, errIdle
	}
	if req.GetRolloutOnly() {
		rev := manifest.Revision(req.GetRevision())
		return waitResponse(rev, nil, s.waitRolloutSteps(ctx, req.GetTree(), rev, time.Duration(req.GetTimeoutNs()))), ctx.Err()
	}
	asked := ctx
	ctx, cancel := ctx, context.CancelFunc(func() {})
	if req.GetTimeoutNs() > 0 {
		ctx, cancel = context.WithTimeout(ctx, time.Duration(req.GetTimeoutNs()))
	}
	defer cancel()
	ask := func(ctx context.Context) (*pb.WaitResponse, error) { return s.waitRevision(asked, ctx, req) }
	var res *pb.WaitResponse
	var err error
	if req.GetRevision() == 0 { // the newest revision depends on what the guards decide
		res, err = untilPaired(ctx, func(ctx context.Context) (*pb.WaitResponse, error) {
			return untilJudged(ctx, func(ctx context.Context) holds { return s.holds(ctx, req.GetOnly()) }, ask)
		})
	} else {
		res, err = ask(ctx)
	}
	if err == nil && req.GetTargets() && !res.GetEarly() {
		s.waitTargets(ctx, manifest.Revision(res.GetRevision()), res)
	}
	return res, err
}

// waitRevision waits for the members until ctx ends. It asks for the states of late ones until asked ends.
func (s *localService) waitRevision(asked, ctx context.Context, req *pb.WaitRequest) (*pb.WaitResponse, error) {
	rev := manifest.Revision(req.GetRevision())
	if rev == 0 {
		var err error
		if len(req.GetPaths()) > 0 {
			rev, err = s.newestOfPaths(ctx, req)
		} else {
			rev, err = s.newest(ctx, req)
		}
		if err != nil {
			return nil, s.explain(err)
		}
	} else if err := s.knowMembers(ctx); err != nil {
		return nil, s.explain(err)
	}
	answers, rollout := s.waitMembers(ctx, rev, req)
	s.addStates(asked, answers)
	for _, a := range answers {
		if want := appliedRequest(rev, req); limited(want) {
			a.trees, a.tree = ofTree(a.trees, want), "" // all that is left matters
		}
	}
	res := waitResponse(rev, answers, rollout)
	if (len(res.GetLate()) > 0 || rollout != nil) && !s.cfg.Log.Quorum() {
		return nil, s.noQuorum()
	}
	return res, nil
}

// newest waits until the edits on this node are committed, and returns the newest revision of the
// cluster. Edits in a tree whose root is lost are held, and not waited for.
func (s *localService) newest(ctx context.Context, req *pb.WaitRequest) (manifest.Revision, error) {
	open, _ := s.cfg.Trees.Ready(ctx, nil) // the others are waited for with the rest of this node
	g, gctx := errgroup.WithContext(ctx)
	for _, t := range open {
		if req.GetOnlyTree() && t.Config.Name != req.GetTree() {
			continue
		}
		g.Go(func() error {
			find := func(ctx context.Context) *pb.Obstacle { return settleObstacle(ctx, s.cfg.Log, t) }
			err := untilObstacle(gctx, find, t.Settle)
			if err == nil || errors.Is(err, worktree.ErrRootLost) {
				return nil
			}
			if why := unfinished(ctx, t); why != "" && !isObstacle(err) {
				err = fmt.Errorf("%s: %w", why, err)
			}
			return fmt.Errorf("tree %s: %w", t.Config.Name, err)
		})
	}
	if err := g.Wait(); err != nil {
		return 0, err
	}
	if err := s.cfg.Log.Barrier(ctx); err != nil {
		return 0, err
	}
	return s.cfg.Log.Revision(), nil
}

// knowMembers waits until this node has read the members from its log, which takes a moment
// after its start.
func (s *localService) knowMembers(ctx context.Context) error {
	for !cluster.Contains(s.cfg.Log.Members(), s.cfg.Self) {
		if s.cfg.Peers.Disowned() {
			return s.noQuorum()
		}
		if err := wait.For(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

var (
	// errSilent means that a member does not answer.
	errSilent = errors.New("it does not answer")
	// errHeld means that the root of a tree is lost on a member. Nothing is applied there until
	// an operator or a mount restores it.
	errHeld = errors.New("a tree's directory cannot be used")
)

// waitMembers waits for all members at the same time, and for the rollouts of the revision. The
// error says why these have not ended well. A wait for some members ignores rollouts.
func (s *localService) waitMembers(
	ctx context.Context, rev manifest.Revision, req *pb.WaitRequest,
) (answers []*memberAnswer, rollout error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	want := appliedRequest(rev, req)
	var waiting sync.WaitGroup
	for _, m := range s.cfg.Log.Members() {
		if len(req.GetOnly()) > 0 && !named(m, req.GetOnly()) {
			continue
		}
		a := &memberAnswer{member: m, tree: req.GetTree()}
		answers = append(answers, a)
		find := func(context.Context) *pb.Obstacle { return obstacleTo(s.treesOf(m.ID), want) }
		waiting.Go(func() {
			a.err = untilObstacle(ctx, find, func(ctx context.Context) (err error) {
				a.trees, err = s.waitOne(ctx, m.ID, want)
				return err
			})
		})
	}
	if len(req.GetOnly()) == 0 {
		if rollout = waitRollouts(ctx, s.cfg.Log, req.GetTree(), rev); isObstacle(rollout) {
			cancel(rollout)
		}
	}
	waiting.Wait()
	return answers, rollout
}

// answerTimeout is how long a silent member has to answer. One that has just started
// needs some seconds to read its files.
const answerTimeout = 5 * time.Second

// awake waits for a message from a member that is newer than a given time. It waits a few
// seconds, and at most half of the remaining time. It returns errSilent if the member is not
// alive, and context.DeadlineExceeded if the time was too short to decide.
func (s *localService) awake(ctx context.Context, id cluster.NodeID, after time.Time) error {
	within := answerTimeout
	if end, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	switch err := s.cfg.Peers.Await(ctx, id, func(h peers.Heard, alive bool) bool { return alive && h.At.After(after) }); {
	case err == nil:
		return nil
	case s.cfg.Peers.Alive(id) && within < answerTimeout:
		return context.DeadlineExceeded
	}
	return errSilent
}

// addStates adds the last known state of the members whose answers contain none.
func (s *localService) addStates(ctx context.Context, answers []*memberAnswer) {
	answers = slices.DeleteFunc(slices.Clone(answers), func(a *memberAnswer) bool { return a.trees != nil || errors.Is(a.err, errSilent) })
	if len(answers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s.cfg.Trees.Refresh(ctx)
	s.cfg.Peers.Refresh(ctx)
	for _, a := range answers {
		h, _ := s.cfg.Peers.Last(a.member.ID)
		a.trees, a.applied, a.lacks = s.treesOf(a.member.ID), h.State.GetApplied(), h.State.GetLacks()
		if a.member.ID == s.cfg.Self {
			a.lacks = s.cfg.Lacking()
		}
	}
}

// treesOf returns the last known states of a member's trees.
func (s *localService) treesOf(id cluster.NodeID) []*pb.TreeState {
	if id == s.cfg.Self {
		return s.cfg.Trees.States()
	}
	h, _ := s.cfg.Peers.Last(id)
	return h.State.GetTrees()
}

func named(m cluster.Member, names []string) bool {
	return slices.ContainsFunc(names, func(n string) bool {
		return n == m.Name || n == string(m.ID)
	})
}

// waitOne waits until the hooks of a member have a result for a revision, and returns its trees as of
// then, if it sends them. A member that ends meanwhile may come back, because it is being restarted.
func (s *localService) waitOne(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest) ([]*pb.TreeState, error) {
	if id == s.cfg.Self {
		return s.appliedOn(ctx, id, want)
	}
	heard := time.Time{}
	for {
		if err := s.awake(ctx, id, heard); err != nil {
			return nil, err
		}
		states, err := s.appliedOn(ctx, id, want)
		if err == nil || errors.Is(err, errHeld) || ctx.Err() != nil {
			return states, err
		}
		heard = time.Now()
	}
}

func (s *localService) appliedOn(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest) ([]*pb.TreeState, error) {
	rev := manifest.Revision(want.GetRevision())
	if slices.ContainsFunc(ofTree(s.treesOf(id), want), rootLost) {
		return nil, errHeld
	}
	if id == s.cfg.Self && limited(want) {
		states, err := appliedPaths(ctx, s.cfg.Trees, want)
		return states, cmp.Or(err, diverged(s.cfg.Diverged))
	}
	if id == s.cfg.Self {
		if _, err := s.cfg.WaitApplied(ctx, rev); err != nil {
			return nil, err
		}
		return s.cfg.Trees.FreshStates(ctx), nil
	}
	if s.indirect(id) { // heartbeats carry the answer, so that hundreds of observers need no open call each
		return nil, s.cfg.Peers.WaitApplied(ctx, id, rev)
	}
	return s.askApplied(ctx, id, want)
}

// askApplied calls a member, which answers when it has applied a revision. The call ends when the member
// falls silent, because the connection to a frozen machine breaks much later.
func (s *localService) askApplied(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest) ([]*pb.TreeState, error) {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	watcher.Go(func() {
		for wait.For(ctx, obstacleInterval) == nil {
			if !s.cfg.Peers.Alive(id) {
				cancel()
			}
		}
	})
	conn, err := s.cfg.Dial.Dial(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", id, err)
	}
	res, err := pb.NewClusterClient(conn).Applied(ctx, want)
	return res.GetTrees(), err
}
