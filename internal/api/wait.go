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
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/lostedit"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Wait waits until the gateway of every live member has loaded a revision, and every target has
// it, if asked for that. It ends early if only a person can help.
func (s *localService) Wait(ctx context.Context, req *pb.WaitRequest) (*pb.WaitResponse, error) {
	if s.cfg.Idle {
		return nil, errIdle
	}
	paths, err := parsePaths(req.GetPaths())
	if err != nil {
		return nil, err
	}
	if view, known := s.cfg.Log.View(req.GetTree()); known && len(paths) > 0 {
		for _, p := range s.companionsOf(view, paths) {
			paths, req.Paths = append(paths, p), append(req.Paths, []byte(p))
		}
	}
	unchanged, err := parsePaths(req.GetUnchanged())
	if err != nil {
		return nil, err
	}

	req.Recheck = req.GetRecheck() && needHooks(paths)
	w := &waiter{localService: s, req: req, judged: slices.Concat(paths, unchanged), command: lostedit.Command{
		Node: string(s.cfg.Self), Begun: req.GetBegunNs(), Revision: s.cfg.Log.Revision(), Paths: paths, OnlyNew: req.GetOnlyNew(),
	}}
	res, err := w.run(ctx)
	if err == nil && ctx.Err() == nil && req.GetBegunNs() != 0 {
		err = w.report(ctx, res)
	}
	return res, err
}

// run waits until the request's timeout. It asks for the states of late members until asked ends.
func (w *waiter) run(asked context.Context) (*pb.WaitResponse, error) {
	w.loaded = w.loadedByTree()
	w.trials = map[string]manifest.Rollout{}
	ctx, cancel := w.withTimeout(asked)
	defer cancel()
	if w.req.GetOnlyCommit() {
		return w.commitEdits(ctx)
	}
	if w.req.GetRecheck() {
		w.lookAgain(ctx, w.req.GetTree())
	}
	res, err := w.rounds(asked, ctx)
	if err != nil {
		return nil, err
	}
	if by := res.GetRolloutOutcome().GetTakenBackBy(); by != 0 {
		w.awaitTakeBack(ctx, manifest.Revision(by))
	}
	if w.req.GetTargets() && !res.GetEarly() {
		w.waitTargets(ctx, manifest.Revision(res.GetRevision()), res)
	}
	return res, nil
}

// commitEdits waits until the edits on this node are committed, and for no gateway.
func (w *waiter) commitEdits(ctx context.Context) (*pb.WaitResponse, error) {
	w.settled = map[string]*loop.Status{}
	rev, err := w.newest(ctx)
	if err != nil {
		return nil, w.explain(err)
	}
	return &pb.WaitResponse{Revision: uint64(rev)}, nil
}

// round waits once for all members. The revision 0 is the newest.
func (w *waiter) round(asked, ctx context.Context, rev manifest.Revision) (_ *pb.WaitResponse, err error) {
	w.settled, w.begunAt = map[string]*loop.Status{}, w.cfg.Log.Revision()
	switch {
	case w.req.GetRolloutOnly():
		return w.rolloutRound(ctx, rev), ctx.Err()
	case rev != 0:
		err = w.knowMembers(ctx)
	case len(w.command.Paths) > 0:
		w.awaitOthersSaves(ctx)
		rev, err = w.newestOfPaths(ctx)
	default:
		w.awaitOthersSaves(ctx)
		if err = w.awaitImports(ctx); err == nil {
			rev, err = w.newest(ctx)
		}
	}
	if err != nil {
		return nil, w.explain(err)
	}
	w.target.Store(uint64(rev))
	w.noteTrials(rev)
	var rollout error
	w.answers, rollout = w.waitMembers(ctx, rev, w.req)
	w.addStates(asked, w.answers)
	want := appliedRequest(rev, w.req)
	for _, a := range w.answers {
		if limited(want) {
			a.trees, a.tree = ofTree(a.trees, want), "" // all that is left matters
		}
	}
	w.addArtifacts(w.answers, rev)
	if isTakenBack := rolloutOutcome(rollout).GetTakenBackBy() != 0; !isTakenBack { // a late member would hide that result
		for _, a := range w.answers {
			a.noteReturn(ofTree(w.treesOf(a.member.ID), want), uint64(rev))
		}
	}
	passOver(w.answers, uint64(rev))
	res := waitResponse(rev, w.answers, rollout)
	res.Untested = w.untested()
	if rollout == nil && len(res.GetUntested()) == 0 {
		res.Untested = w.unconfirmedTrials(w.answers, rev)
	}
	hasFailed := len(res.GetLate()) > 0 || rollout != nil
	isRepeated := slices.ContainsFunc(w.answers, (*memberAnswer).hasReturned)
	if hasFailed && !isRepeated && !w.cfg.Log.Quorum() {
		return nil, w.noQuorum()
	}
	for _, t := range w.concerned(w.cfg.Trees.All()) {
		res.StillOpen = append(res.StillOpen, w.stillOpen(t.Config.Name)...)
		if !t.Release.HasHooks() && !slices.ContainsFunc(res.GetHooks(), func(h *pb.NodeHooks) bool { return h.GetTree() == t.Config.Name }) {
			res.WithoutHooks = append(res.WithoutHooks, t.Config.Name)
		}
	}
	return res, nil
}

// stillOpen names the files of a tree that the round has left out, because a program has them open for writing.
func (w *waiter) stillOpen(tree string) (names []string) {
	settled := w.settled[tree]
	if settled == nil {
		return nil
	}
	for _, p := range settled.Open {
		if w.command.Covers(p) {
			names = append(names, fmt.Sprintf("tree %s: %q", tree, p))
		}
	}
	return names
}

// concerns reports whether the edits of a tree matter.
func (w *waiter) concerns(tree string) bool {
	return !limited(appliedRequest(0, w.req)) || tree == w.req.GetTree()
}

func (w *waiter) concerned(list []*trees.Tree) []*trees.Tree {
	return slices.DeleteFunc(list, func(t *trees.Tree) bool { return !w.concerns(t.Config.Name) })
}

// newest waits until the edits on this node are committed, and returns the newest revision of the
// cluster. Edits in a tree whose root is lost are held, and not waited for.
func (w *waiter) newest(ctx context.Context) (manifest.Revision, error) {
	open, _ := w.cfg.Trees.Ready(ctx, nil) // the others get another round
	g, gctx := errgroup.WithContext(ctx)
	for _, t := range w.concerned(open) {
		st := &loop.Status{}
		w.settled[t.Config.Name] = st
		g.Go(func() (err error) {
			if *st, err = w.settleStored(gctx, t); err != nil {
				return fmt.Errorf("tree %s: %w", t.Config.Name, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return 0, err
	}
	err := w.cfg.Log.Barrier(ctx)
	return w.cfg.Log.Revision(), err
}

// beginsCommand reports whether a request is the wait with which `lock` or `publish` begins.
func beginsCommand(req *pb.WaitRequest) bool { return len(req.GetOnly()) > 0 && req.GetBegunNs() == 0 }

// settle waits until the edits of a tree are committed or held, and returns its state at that time.
func (w *waiter) settle(ctx context.Context, t *trees.Tree) (st loop.Status, err error) {
	err = t.Follow(ctx, func(ctx context.Context, t *trees.Tree) error {
		if err := t.Release.AwaitSaves(ctx); err != nil {
			return fmt.Errorf("the gateway has yet to write a change: %w", err)
		}

		find := func(ctx context.Context) *pb.Obstacle { return settleObstacle(ctx, w.cfg.Log, w.cfg.Peers.Links(), t) }
		settle := t.Syncer.Settle
		if beginsCommand(w.req) {
			settle = settleFinished(t)
		}
		err := untilObstacle(ctx, find, settle)
		if err == nil || errors.Is(err, worktree.ErrRootLost) {
			st, err = t.Syncer.LoopStatus(ctx)
		} else if why := unfinished(ctx, t); why != "" && !isObstacle(err) {
			err = fmt.Errorf("%s: %w", why, err)
		}
		return err
	})
	return st, err
}

// settleStored is settle that fails for an edit whose content finds no room, unless the node frees some in time.
func (w *waiter) settleStored(ctx context.Context, t *trees.Tree) (loop.Status, error) {
	const retryInterval = 250 * time.Millisecond
	for giveUpAt := time.Now().Add(retryGracePeriod); ; {
		st, err := w.settle(ctx, t)
		if err != nil || len(st.Unstored) == 0 || beginsCommand(w.req) {
			return st, err
		}

		if time.Now().After(giveUpAt) || await.For(ctx, retryInterval) != nil {
			return st, errors.New(unstoredText(st))
		}
	}
}

// settleFinished returns Settle for a command that does not show that other writers have finished.
func settleFinished(t *trees.Tree) func(context.Context) error {
	if t.Config.Hooks.AwaitsWriters() {
		return t.Syncer.Flush
	}
	return t.Syncer.Settle
}

// knowMembers waits until this node has read the members from its log, which takes a moment
// after its start.
func (s *localService) knowMembers(ctx context.Context) error {
	for !cluster.Contains(s.cfg.Log.Members(), s.cfg.Self) {
		if s.cfg.Peers.Disowned() {
			return s.noQuorum()
		}
		if err := await.For(ctx, 50*time.Millisecond); err != nil {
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
// error says why these have not ended well. A wait for some members ignores rollouts, except that of `lock`.
func (s *localService) waitMembers(
	ctx context.Context, rev manifest.Revision, req *pb.WaitRequest,
) (answers []*memberAnswer, rollout error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	want := appliedRequest(rev, req)
	want.OnlyTree = want.GetOnlyTree() || s.isDeployedAlone(req.GetTree())
	var waiting sync.WaitGroup
	var served servedTrees
	for _, m := range s.cfg.Log.Members() {
		if len(req.GetOnly()) > 0 && !named(m, req.GetOnly()) {
			continue
		}
		a := &memberAnswer{member: m, tree: req.GetTree(), isPassable: s.mayPassOver(req, m.ID)}
		answers = append(answers, a)
		find := func(context.Context) *pb.Obstacle {
			states := s.treesOf(m.ID)
			return cmp.Or(served.passObstacle(a, ofTree(states, want)), s.refusalObstacle(req, rev), obstacleTo(states, want))
		}
		waitFor := s.waitOne
		if beginsCommand(req) && m.ID == s.cfg.Self {
			waitFor = s.waitLoadedHere
		}
		waiting.Go(func() {
			a.err = untilObstacle(ctx, find, func(ctx context.Context) error {
				return s.afterSwitch(ctx, m.ID, want, func() (err error) {
					a.trees, err = waitFor(ctx, m.ID, want)
					return err
				})
			})
			served.note(a, uint64(rev))
		})
	}
	switch {
	case req.GetOnlyNew():
		rollout = s.waitOwnRollouts(ctx, req.GetBegunNs())
	case len(req.GetOnly()) == 0:
		rollout = waitRollouts(ctx, s.cfg.Log, req.GetTree(), rev)
	}
	if isObstacle(rollout) {
		cancel(rollout)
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
	patience := answerTimeout + s.cfg.Peers.Links().To(id).Slack()
	within := patience
	if end, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	switch err := s.cfg.Peers.Await(ctx, id, func(h peers.Heard, alive bool) bool { return alive && h.At.After(after) }); {
	case err == nil:
		return nil
	case s.cfg.Peers.Alive(id) && within < patience:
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
	return slices.Contains(names, m.Name) || slices.Contains(names, string(m.ID))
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
		if last, _ := s.cfg.Peers.Last(id); last.State.GetVisit() {
			return nil, errSilent // it has no daemon, and the next run may end before its gateway has loaded the revision, too
		}
		heard = time.Now()
	}
}

func (s *localService) appliedOn(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest) ([]*pb.TreeState, error) {
	rev := manifest.Revision(want.GetRevision())
	if slices.ContainsFunc(ofTree(s.treesOf(id), want), trees.RootLost) {
		return nil, errHeld
	}
	if id == s.cfg.Self && limited(want) {
		states, err := appliedPaths(ctx, s.cfg.Trees, want)
		if err != nil {
			return states, err
		}
		return states, diverged(s.cfg.Diverged)
	}
	if id == s.cfg.Self {
		if _, err := s.cfg.WaitApplied(ctx, rev); err != nil {
			return nil, err
		}
		return s.cfg.Trees.FreshStates(ctx), nil
	}
	if s.indirect(id) { // heartbeats carry the answer, so that hundreds of observers need no open call each
		return s.hearApplied(ctx, id, want)
	}
	return s.askApplied(ctx, id, want)
}

// askApplied calls a member, which answers when it has applied a revision. The call ends when the member
// falls silent, because the connection to a frozen machine breaks much later.
func (s *localService) askApplied(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest) ([]*pb.TreeState, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer periodic.InBackground(ctx, func(ctx context.Context) {
		defer cancel()
		_ = await.Poll(ctx, obstacleInterval, func() bool { return !s.cfg.Peers.Alive(id) })
	})()
	conn, err := s.cfg.Dial.Dial(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", id, err)
	}
	res, err := pb.NewClusterClient(conn).Applied(ctx, want)
	return res.GetTrees(), err
}
