package control

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/raftstore/term"
	"github.com/gatesync/gatesync/syncer/rules"
)

// revertContentTimeout bounds one attempt to bring the content of old files to a majority, which mostly
// has it.
const revertContentTimeout = 30 * time.Second

// RolloutControl releases changes step by step, and reverts them when a gateway fails. Its
// decisions are in the log. It runs on every node, so that a new leader knows the earlier
// states of the gateways. A new leader only restarts the health period.
type RolloutControl struct {
	Self     cluster.NodeID
	Log      rolloutLog
	Gateways Gateways
	// Has reports whether this node has content. Fetch brings it here, and Spread to a majority.
	Has    func(manifest.Digest) bool
	Fetch  func(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error)) error
	Spread func(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases) ([]manifest.Receipt, error)
	// References returns a reader of the names by which a tree's files need each other, or nil. It may be nil itself.
	References func(tree string) kind.References
	Logger     *slog.Logger
	Now        func() time.Time

	trials map[string]*trial    // by tree
	clocks map[string]turnClock // by tree
	// expectsNews is true if, at the last step, health was failing on a gateway that goes first, and still had time.
	expectsNews bool
	// awaitsReports is true if, at the last step, this node led a handover or a rollout among gateways that poll.
	awaitsReports bool
}

// rolloutLog is what RolloutControl needs of the log.
type rolloutLog interface {
	term.Log
	machine.Log
	Members() []cluster.Member
	Trees() []machine.TreeInfo
	View(tree string) (manifest.View, bool)
	turnLog
	Rules() *pb.ClusterRules
	Propose(context.Context, manifest.Changeset) (manifest.Result, error)
}

// Run works until ctx ends.
func (c *RolloutControl) Run(ctx context.Context) error {
	suspicion, news := await.NewSignal(), await.NewSignal()
	defer periodic.InBackground(ctx, func(ctx context.Context) { c.askSooner(ctx, suspicion, news) })()
	stopListening := func() {}
	defer func() { stopListening() }()

	return term.EachAnd(ctx, news, c.Self, c.Log, c.Now, func(ctx context.Context, since time.Time) {
		stopListening()
		begun, report := c.Now(), c.Gateways.Peers.NextNews()
		c.Step(ctx, since)
		stepTime := c.Now().Sub(begun)

		if c.expectsNews {
			suspicion.Send()
		}
		if c.awaitsReports {
			stopListening = periodic.InBackground(ctx, func(ctx context.Context) { passOnReport(ctx, stepTime, report, news) })
		}
	})
}

// passOnReport lets a step follow the next report of a member. It pauses first, so that the reports of many members gather,
// and so that slow steps leave the leader time for its other work.
func passOnReport(ctx context.Context, stepTime time.Duration, report <-chan struct{}, news await.Signal) {
	const share, leastPause, longestPause = 4, time.Second / 20, time.Second
	pause := min(max(leastPause, share*stepTime), longestPause)
	if await.For(ctx, pause) == nil && await.Next(ctx, report, nil) {
		news.Send()
	}
}

// askSooner asks the members between two heartbeats, once for each suspicion. The clients of a failing gateway get errors until
// the leader has heard that its time is over.
func (c *RolloutControl) askSooner(ctx context.Context, suspicion, news await.Signal) {
	const pause = time.Second / 5
	for await.Next(ctx, suspicion, nil) && await.For(ctx, pause) == nil {
		c.Gateways.Peers.Refresh(ctx)
		news.Send()
	}
}

// Step looks at each rollout, and takes its next step if this node leads. since is when this node
// began to lead, or zero. Step must not run at the same time as Run or another Step.
func (c *RolloutControl) Step(ctx context.Context, since time.Time) {
	trials := map[string]*trial{}
	c.expectsNews, c.awaitsReports = false, false
	for _, tree := range c.Log.Trees() {
		v, _ := c.Log.View(tree.Name)
		if v.Rollout == nil {
			c.endTurns(ctx, v, since)
			c.recall(ctx, v, since)
			continue
		}
		r, t := *v.Rollout, c.trials[tree.Name]
		if t == nil || t.base != r.Base {
			t = newTrial(tree.Name, r.Base)
			if c.References != nil {
				t.references = c.References(tree.Name)
			}
		}
		trials[tree.Name] = t
		commits, _ := c.Log.Since(tree.Name, t.read) // the history is not trimmed behind a rollout
		t.note(commits, r.Newest)
		gateways, roster := c.Gateways.survey(tree.Name, r, since)
		t.roster = roster
		gateways = t.observe(r, c.Log.Members(), gateways, since, c.Now())
		isAiling := func(g Gateway) bool { return g.Alive && g.reported.Failure.Revision > r.Base && g.Failed == "" }
		c.expectsNews = c.expectsNews || !since.IsZero() && r.Rules.AuthorFirst && slices.ContainsFunc(gateways, isAiling)
		c.awaitsReports = c.awaitsReports || !since.IsZero() && roster.polls && r.State == manifest.RolloutRunning

		turns := c.turnsOf(v, roster.members, !since.IsZero() && t.interrupts())
		if !since.IsZero() {
			c.takeStep(ctx, t, c.situationWith(v, gateways, turns))
		}
		c.steerTurns(ctx, turns, since)
	}
	c.trials = trials
}

// situationWith completes the situation of a tree with the clock and the log.
func (c *RolloutControl) situationWith(v manifest.View, gateways []Gateway, turns *turns) situation {
	return situation{
		now: c.Now(), view: v, gateways: gateways, turns: turns,
		since: func(after manifest.Revision) ([]manifest.Commit, bool) { return c.Log.Since(v.Tree, after) },
		busy:  func() takeback.Busy { return c.busy(v.Tree) },
	}
}

// takeStep commits the next step of a rollout, if there is one.
func (c *RolloutControl) takeStep(ctx context.Context, t *trial, s situation) {
	step := t.next(s)
	for step.undo != nil && c.undo(ctx, s, step) {
		s.inseparable = append(s.inseparable, step.undo.blame)
		s.now = c.Now()
		step = t.next(s)
	}

	switch v := s.view; {
	case step.regroups != nil:
		c.regroup(ctx, v, *step.regroups)
	case step.Action == machine.RolloutReturn, step.Action == machine.RolloutRevert:
		c.takeBack(ctx, v, step)
	case step.Action != 0:
		c.logStep(v, step, c.steer(ctx, v.Tree, v.Rollout.Epoch, step, nil))
	}
}

// recall takes back a change that has passed its trial, and has then broken a gateway that received it.
func (c *RolloutControl) recall(ctx context.Context, v manifest.View, since time.Time) {
	v.Rollout = &manifest.Rollout{Base: v.Revision, Newest: v.Revision, Rules: manifest.RolloutRules{AuthorFirst: true}}
	if since.IsZero() || !v.Rollout.Rules.AuthorFirst {
		return
	}
	gateways := c.Gateways.Of(v.Tree, *v.Rollout, since)
	for _, g := range gateways {
		if !g.recalls {
			continue
		}
		commits, whole := c.Log.Since(v.Tree, g.reported.Healthy)
		commits = takeback.Recallable(commits, g.reported.Failure.Revision, c.Now())
		if !whole || len(commits) == 0 {
			continue
		}
		r, first, last := v.Rollout, commits[0], commits[len(commits)-1].Revision
		finishedByHand := func(o Gateway) bool {
			return o.ID == first.ID.Node && o.reported.Failure.Revision >= first.Revision && o.reported.Healthy < first.Revision
		}
		if last > v.Revision || g.ID != first.ID.Node && slices.ContainsFunc(gateways, finishedByHand) {
			continue
		}
		r.Base, r.Newest, r.Epoch = first.Revision-1, last, uint64(last)
		step := failure(*r, g.Name+": "+g.reported.Hooks.LastWhy)
		step.recalls, step.upTo, step.tried = true, r.Base, g.reported.Hooks.LastFailed
		step.failed = &takeback.Failure{Node: g.ID, UpTo: last, Since: g.reported.Failure.Revision, Received: true}
		c.takeBack(ctx, v, step)
		return
	}
}

// busy returns the files of a tree that its rule `busy` names, or that a member reports as busy.
func (c *RolloutControl) busy(tree string) takeback.Busy {
	return takeback.Busy{Seen: c.Gateways.busyFiles(tree), Named: rules.BusyFiles(rules.Of(c.Log.Rules(), tree))}
}

// withLog adds the commits since a failure began.
func (c *RolloutControl) withLog(f takeback.Failure) takeback.Failure {
	for _, tree := range c.Log.Trees() {
		if f.Since > 0 {
			commits, _ := c.Log.Since(tree.Name, f.Since-1)
			f.Log = append(f.Log, commits...)
		}
	}
	return f
}

// takeBack begins or ends the take-back of the revisions that have failed. If one gateway went first,
// a single command does both, and commits again what it does not give up.
func (c *RolloutControl) takeBack(ctx context.Context, v manifest.View, step RolloutStep) {
	commits, whole := c.Log.Since(v.Tree, v.Rollout.BackTo()) // if there are newer ones than in v, the epoch is refused
	if !whole {
		c.Logger.Warn("the files from before a rollout are not known", "tree", v.Tree)
		return
	}
	was := v.Before(v.Rollout.BackTo(), commits).Manifest
	step, back := step.Spare(v, was), v.WayBack(was, 0)
	takesTurns := len(step.Nodes) > 0 // the log would not remember them between two commands
	if (step.isOfReleases || takesTurns) && step.Action == machine.RolloutReturn {
		step.Action = machine.RolloutRevert
	}
	if step.failed != nil && v.Rollout.Rules.AuthorFirst {
		step.failed.Busy = c.busy(v.Tree)
		step.Action, step.verdict = machine.RolloutRevert, takeback.Judge(c.withLog(*step.failed), commits, back)
	}
	if step.Action != machine.RolloutRevert {
		c.logStep(v, step, c.steer(ctx, v.Tree, v.Rollout.Epoch, step, nil))
	} else if !step.awaitsNewerFailure() && !step.harmsOthers() {
		c.logStep(v, step, c.revert(ctx, v, step, back))
	}
}

// revert commits a take-back. If the rollout goes on with earlier revisions, it
// marks the result as proven at once, because the state machine forgets that they were.
func (c *RolloutControl) revert(ctx context.Context, v manifest.View, step RolloutStep, back []manifest.Change) error {
	receipts, err := c.secure(ctx, v, back)
	if err != nil {
		return err
	}
	r := v.Rollout
	goesOn := r.BackTo() > r.Base
	if goesOn && len(back) == 0 { // a revert would forget the proven revision and leave no commit that shows it
		step = RolloutStep{Action: machine.RolloutResume}
	}
	if err := c.steer(ctx, v.Tree, r.Epoch, step, receipts); err != nil || !goesOn {
		return err
	}
	if len(step.Nodes) > 0 { // the log marks a take-back in turns itself
		return nil
	}

	mark := RolloutStep{Action: machine.RolloutRelease, Proven: true}
	reached := lists.Filter(r.Nodes, func(n manifest.ReleasedNode) bool { return n.UpTo >= r.BackTo() })
	mark.Nodes = lists.Map(reached, func(n manifest.ReleasedNode) string { return n.Node })
	if err := c.steer(ctx, v.Tree, r.Epoch+1, mark, nil); err != nil { // the next Step tries again
		c.Logger.Debug("the files that remain of a rollout are not marked as proven yet", "tree", v.Tree, "err", err)
	}
	return nil
}

// steer commits a decision about an epoch of a rollout.
func (c *RolloutControl) steer(ctx context.Context, tree string, epoch uint64, step RolloutStep, receipts []*pb.Receipt) error {
	var retries []*pb.RolloutRetry
	for _, r := range step.verdict.Retries {
		how := &pb.CommitRetry{Of: uint64(r.Of), Kept: r.Kept, Whole: r.Whole}
		retries = append(retries, &pb.RolloutRetry{Retry: how, Node: r.Node, Changes: r.Changes})
	}
	steer := &pb.SteerRollout{
		Tree: tree, Epoch: epoch, Node: string(c.Self), Receipts: receipts, FailedOn: step.verdict.FailedOn, Retries: retries,
		Action: uint32(step.Action), Nodes: step.Nodes, Why: step.Why, Proven: step.Proven, UpTo: uint64(step.upTo),
	}
	if step.recalls {
		steer.Action = uint32(machine.RolloutRecall)
	}
	const envelope = 1024                              // bytes that the log adds
	if proto.Size(steer) > machine.MaxEntry-envelope { // the take-back itself must never fail
		steer.Retries = nil
	}
	return machine.Commit(ctx, c.Log, term.CommitWithin, &pb.Command{Do: &pb.Command_SteerRollout{SteerRollout: steer}})
}

// logStep logs a step.
func (c *RolloutControl) logStep(v manifest.View, step RolloutStep, err error) {
	logger := c.Logger.With("tree", v.Tree, "what", v.Rollout.Doubted())
	switch did := step.Action; {
	case err != nil && did == machine.RolloutRevert:
		logger.Warn("a change cannot be reverted yet", "err", err)
	case err != nil:
		logger.Debug("a rollout cannot continue now", "err", err)
	case did == machine.RolloutRelease:
		logger.Info("a rollout continues", "to", step.Nodes)
	case did == machine.RolloutFinish, did == machine.RolloutPass:
		logger.Info("a rollout has reached all nodes")
	case did == machine.RolloutRevert:
		logger.Warn("a change was reverted on all nodes", "why", step.Why)
	default:
		logger.Warn("a rollout has failed", "why", step.Why)
	}
}

// secure makes sure that a majority has the content of the changes that take a rollout back, and
// returns the receipts for it.
func (c *RolloutControl) secure(ctx context.Context, v manifest.View, changes []manifest.Change) ([]*pb.Receipt, error) {
	ctx, cancel := context.WithTimeout(ctx, revertContentTimeout)
	defer cancel()
	var all, missing []manifest.BlobRef
	for _, ch := range changes {
		if !ch.New.HasContent() {
			continue
		}
		all = append(all, ch.New.Blob())
		if !c.Has(ch.New.Digest) {
			missing = append(missing, ch.New.Blob())
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	bases := v.Replaced(changes)
	if len(missing) > 0 {
		if err := c.Fetch(ctx, missing, bases, func(manifest.Digest, error) {}); err != nil {
			return nil, fmt.Errorf("fetch the old files: %w", err)
		}
	}
	given, err := c.Spread(ctx, all, bases)
	if err != nil {
		return nil, fmt.Errorf("replicate the old files to a majority: %w", err)
	}
	return lists.Map(given, func(g manifest.Receipt) *pb.Receipt { return &pb.Receipt{Node: g.Node, Store: g.Store} }), nil
}
