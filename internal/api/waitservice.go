package api

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file lets a wait go on for a gateway that is on its way, and pass over one that is out of service.

const (
	// passPatience lets a node whose gateway is passed over get the files, so that a start right after the wait reads them.
	passPatience = 2 * time.Second
	// launchTime is how long a start script may take until the gateway's process exists.
	launchTime = 15 * time.Second
)

// mayPassOver reports whether a wait may go on without the gateway of a member.
func (s *localService) mayPassOver(req *pb.WaitRequest, id cluster.NodeID) bool {
	isNamed := len(req.GetOnly()) > 0 || req.GetOwnGateway() && id == s.cfg.Self
	return !req.GetAll() && !isNamed
}

// servedTrees collects the trees of which some gateway serves the revision of a round. It is safe for concurrent use.
type servedTrees struct {
	mu    sync.Mutex
	names []string
}

// note adds the trees that a member serves, by its final answer. The hooks of a tree that has never had a file have no result.
func (s *servedTrees) note(a *memberAnswer, rev uint64) {
	serves := func(t *pb.TreeState) bool { return serving.Of(t) == serving.Serves }
	if a.err != nil || !slices.ContainsFunc(a.trees, serves) {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range a.trees {
		isUnused := serving.Of(t) == serving.Unknown
		if (serves(t) || isUnused) && heldBack(t, rev) == "" {
			s.names = lists.AppendNew(s.names, t.GetName())
		}
	}
}

// replaces reports whether the gateway of a tree is out of service, and another one serves that tree.
func (s *servedTrees) replaces(t *pb.TreeState) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return serving.Of(t).IsOutOfService() && slices.Contains(s.names, t.GetName())
}

// replacesAll reports whether a member has a gateway, and replaces holds for each one.
func (s *servedTrees) replacesAll(states []*pb.TreeState) bool {
	withGateway := lists.Filter(states, func(t *pb.TreeState) bool { return serving.Of(t) != serving.Unknown })
	return len(withGateway) > 0 && lists.Count(withGateway, s.replaces) == len(withGateway)
}

// passObstacle ends the wait for a member that the round will pass over. It returns nil for any other one.
func (s *servedTrees) passObstacle(a *memberAnswer, states []*pb.TreeState) *pb.Obstacle {
	if !a.isPassable || !s.replacesAll(a.concerned(states)) {
		return nil
	}
	a.wasLeftOut.Store(true)
	return &pb.Obstacle{Why: "its gateway is out of service", PatienceNs: int64(passPatience)}
}

// errReturned means that the answer of a member shows a gateway out of service, which has returned since.
var errReturned = errors.New("its gateway has returned")

// noteReturn compares an answer with the newest states of its member. It makes the member late if the answer is outdated.
// A stopped gateway answers at once, and may have been started by the time that the last of the others has answered.
func (a *memberAnswer) noteReturn(newest []*pb.TreeState, rev uint64) {
	isOutdated := func(answered *pb.TreeState) bool { return isBack(answered, lists.Named(newest, answered.GetName())) }
	if !a.hasSucceeded(rev) && slices.ContainsFunc(a.concerned(a.trees), isOutdated) {
		a.err, a.trees = errReturned, newest
	}
}

// isBack reports whether the gateway of a tree has been started, or is in service again.
func isBack(was, now *pb.TreeState) bool {
	if serving.Of(now) == serving.Unknown {
		return false
	}

	isStarted := hasStoppedGateway(was) && !hasStoppedGateway(now)
	isInService := serving.Of(was).IsOutOfService() && !serving.Of(now).IsOutOfService()
	return isStarted || isInService
}

func hasStoppedGateway(t *pb.TreeState) bool { return serving.DespiteDrain(t) == serving.Stopped }

// hasReturned reports whether the round has stopped waiting for a gateway that is in service again.
func (a *memberAnswer) hasReturned() bool {
	wasCutShort := a.wasLeftOut.Load() && isObstacle(a.err) && a.passedOver == serving.Unknown
	return wasCutShort || errors.Is(a.err, errReturned)
}

// concerned returns the states of the trees whose hooks matter.
func (a *memberAnswer) concerned(states []*pb.TreeState) []*pb.TreeState {
	return lists.Filter(states, a.concerns)
}

// concerns reports whether the hooks of a tree matter for the wait.
func (a *memberAnswer) concerns(t *pb.TreeState) bool { return a.tree == "" || a.tree == t.GetName() }

// passOver takes the gateways that are out of service out of the answers, where another one serves.
// A drained gateway that serves the revision all the same stays in them.
func passOver(answers []*memberAnswer, rev uint64) {
	var served servedTrees
	for _, a := range answers {
		served.note(a, rev)
	}

	for _, a := range answers {
		replaced := lists.Filter(a.concerned(a.trees), served.replaces)
		if !a.isPassable || len(replaced) == 0 || errors.Is(a.err, errSilent) || a.hasSucceeded(rev) {
			continue
		}

		a.passedOver = serving.Of(replaced[0])
		if served.replacesAll(a.concerned(a.trees)) {
			a.err, a.trees, a.artifacts = nil, nil, nil
			continue
		}
		a.trees = lists.Without(a.trees, replaced)
		a.artifacts = lists.Filter(a.artifacts, func(said *pb.NodeArtifact) bool { return lists.Named(replaced, said.GetTree()) == nil })
	}
}

func (a *memberAnswer) hasSucceeded(rev uint64) bool {
	state, reason := a.outcome(rev)
	return state == pb.NodeOutcome_APPLIED && reason == pb.NodeOutcome_NONE
}

// awaitsGateway reports whether the gateway of a live member is on its way, in one tree or ("") in any.
func (s *localService) awaitsGateway(tree string) bool {
	return slices.ContainsFunc(s.cfg.Log.Members(), func(m cluster.Member) bool {
		isAlive := m.ID == s.cfg.Self || s.cfg.Peers.Alive(m.ID)
		return isAlive && slices.ContainsFunc(s.treesOf(m.ID), func(t *pb.TreeState) bool {
			return (tree == "" || tree == t.GetName()) && serving.DespiteDrain(t).IsOnItsWay()
		})
	})
}

// waitLoadedHere is waitOne for a command of this node that may repair a gateway which cannot end its start.
func (s *localService) waitLoadedHere(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest) ([]*pb.TreeState, error) {
	isStarting := func(t *trees.Tree) bool { return t.Release.IsStarting() }
	if !slices.ContainsFunc(s.cfg.Trees.All(), isStarting) {
		return s.waitOne(ctx, id, want)
	}

	err := await.Each(ctx, s.cfg.Trees.All(), func(ctx context.Context, t *trees.Tree) error {
		return t.WaitLoaded(ctx, manifest.Revision(want.GetRevision()))
	})
	if err != nil {
		return nil, err
	}
	return s.cfg.Trees.FreshStates(ctx), diverged(s.cfg.Diverged)
}

func isSwitching(t *pb.TreeState) bool { return serving.DespiteDrain(t) == serving.Switching }

// afterSwitch calls ask when no gateway of a member is being switched. It calls it again if a switch has made it fail.
func (s *localService) afterSwitch(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest, ask func() error) error {
	isSettled := func() bool {
		isAlive := id == s.cfg.Self || s.cfg.Peers.Alive(id)
		return !isAlive || !slices.ContainsFunc(ofTree(s.treesOf(id), want), isSwitching)
	}

	for {
		if err := await.Poll(ctx, obstacleInterval, isSettled); err != nil {
			return err
		}
		if err := ask(); err == nil || ctx.Err() != nil || isSettled() {
			return err
		}
	}
}

// awaitsOwnStart reports whether the gateway of this node is stopped, and may have just been told to start.
// met is when the wait first had an answer.
func (w *waiter) awaitsOwnStart(met time.Time) bool {
	own, found := lists.Find(w.answers, func(a *memberAnswer) bool { return a.member.ID == w.cfg.Self })
	if !found || !w.req.GetOwnGateway() {
		return false
	}

	return slices.ContainsFunc(own.concerned(own.trees), func(t *pb.TreeState) bool {
		patience := launchTime
		if t.GetGateway().GetHidesProcess() {
			patience = serving.StartTime
		}
		return serving.DespiteDrain(t) == serving.Stopped && time.Since(met) < patience
	})
}
