package report

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/rollout/ready"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/repair"
)

const (
	// leaderPollInterval is how often a node records the leader's committed revision.
	leaderPollInterval = time.Second
	// leaderLossDelay is the longest time that a node needs to notice that the leader is gone.
	// Until then it still names that leader.
	leaderLossDelay = 2 * time.Second
	// readyTimeout bounds the questions to the trees, because load balancers wait for the
	// answer only for some seconds.
	readyTimeout = time.Second
)

// FollowLeader records the committed revision that the leader reports, until ctx ends.
func (r *Report) FollowLeader(ctx context.Context) error {
	periodic.Every(ctx, leaderPollInterval, r.recordLeaderRevision)
	return nil
}

// recordLeaderRevision records the committed revision that the leader last reported, and when.
func (r *Report) recordLeaderRevision() {
	leader, known := r.Log.Leader()
	if !known {
		return
	}
	if leader == r.File.Node {
		revision := r.Log.Revision()
		at := r.Log.Heard() // a majority agrees that this node leads
		if !at.IsZero() && r.Log.CaughtUp() {
			r.recordWord(revision, at)
		}
		return
	}
	h, _ := r.Peers.Last(leader)
	// Older versions relay the states of other nodes without their leader.
	if h.State != nil && (r.Role.Observes() || h.State.GetLeader() == string(leader)) {
		r.recordWord(manifest.Revision(h.State.GetRevision()), h.Sent())
	}
}

// recordWord records one report of the leader. A new leader may not have read its log yet, so a lower revision alone
// proves nothing. But a node that has caught up with it has each revision that earlier leaders have committed.
func (r *Report) recordWord(revision manifest.Revision, at time.Time) {
	if r.Log.CaughtUp() {
		r.History.Withdraw(max(revision, r.Log.Revision()), at)
	}
	r.History.Told(revision, at)
}

// Unready implements web.Source.
func (r *Report) Unready() []string { return r.withHandover(r.readiness()).Unready }

// readiness leaves out the turn of a release, which its callers add as it is at their moment.
func (r *Report) readiness() ready.Verdict {
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	return r.judge(r.askTrees(ctx))
}

// treeAnswer is the status of an open tree, or the reason why it does not answer.
type treeAnswer struct {
	tree   *trees.Tree
	status syncer.Status
	err    error
}

// askTrees asks all trees at once, so that a busy one leaves the others their time.
func (r *Report) askTrees(ctx context.Context) []treeAnswer {
	return await.All(r.Trees.All(), func(t *trees.Tree) treeAnswer {
		t.Syncer.Worktree().Root().Glance()
		st, err := t.Syncer.StatusOrLast(ctx)
		return treeAnswer{tree: t, status: st, err: err}
	})
}

// observe collects the evidence for package ready. arrives is the result of ready.State.Arrives.
func (r *Report) observe(now time.Time, answers []treeAnswer, arrives bool) ready.Evidence {
	seen, newest := r.evidence(now)
	cannotCommit := seen.cannotCommit()
	others, _ := seen.judgeGiven(cannotCommit)
	limits := r.Settings().Ready
	e := ready.Evidence{
		Plain: ready.Facts{
			Limit: limits.MaxLag.Std(), Policy: limits.WithoutQuorum,
			Removed: r.Members.SelfRemoved() || r.Peers.Disowned(), Others: others, CannotCommit: cannotCommit,
			Data: r.Presence.Gone(), Conditions: r.ownConditions(), Diverged: r.Diverged(), EmptyBesideAnother: r.emptyBesideAnother(),
		},
		Newest:         newest,
		Joined:         r.File.Joiner,
		PolicyIsSet:    r.IsSet != nil && r.IsSet("ready.without_quorum"),
		PartnersSilent: r.partnersSilent(seen),
		LeftGroup:      r.Seen.Last.LeftGroup,
	}

	fromMemory := r.Restarter.View().FromMemory
	for _, stuck := range r.Loops.Stuck(now) {
		if stuck.Scope == pulse.Tree && len(fromMemory) == 0 { // without the other loops the files still come
			e.Plain.Stuck = append(e.Plain.Stuck, stuck.String())
		}
	}
	for _, t := range r.Trees.Wanted() {
		if !slices.ContainsFunc(answers, func(a treeAnswer) bool { return a.tree.Config.Name == t.Name }) {
			e.Plain.Closed = append(e.Plain.Closed, t.Name)
		}
	}
	for _, a := range answers {
		if slices.Contains(fromMemory, a.tree.Config.Name) {
			continue
		}
		if a.err != nil {
			e.Plain.Trees = append(e.Plain.Trees, ready.Tree{Name: a.tree.Config.Name, Lost: "it does not answer"})
		} else {
			tree := r.observeTree(a, arrives)
			if arrives && r.Log.Revision() < newest {
				tree.Waits = withoutRollouts(tree.Waits)
			}
			e.Trees = append(e.Trees, tree)
		}
	}
	return e
}

// withoutRollouts leaves out the waits that an old log cannot prove, because their rollout may have ended long ago.
func withoutRollouts(waits planner.Waits) planner.Waits {
	return lists.Filter(waits, func(w planner.Wait) bool { return w.Cause != planner.ByRollout && w.Cause != planner.ByOtherTree })
}

// observeTree collects what decides the readiness of a tree that has answered.
func (r *Report) observeTree(a treeAnswer, arrives bool) ready.TreeEvidence {
	name, gate := a.tree.Config.Name, a.tree.Release
	health := gate.Health()
	e := ready.TreeEvidence{
		Name:          name,
		Status:        a.status.Loop,
		Floor:         a.tree.Syncer.Floor(),
		ImportHeldOn:  r.importHolder(name),
		Waits:         gate.Waits(),
		Stays:         gate.Stays() != "",
		Joining:       gate.Joining(),
		Loaded:        a.status.Loop.Applied,
		FilledEarlier: health.Filled,
		FillTime:      gate.FillTime(),
	}
	e.LacksArtifacts = len(gate.Artifacts().Lacks) > 0
	e.AwaitsPoll = !gate.Artifacts().Open.IsZero()
	e.Replaced, _ = a.tree.Syncer.Worktree().Root().Installing()

	if arrives { // this may search for the gateway's process
		ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
		defer cancel()
		e.Loaded = gate.Loaded(ctx, e.Status.Applied)
		e.ImportRunsOn = r.importer(name)
		e.AwaitsTurn = r.awaitsTurn(name)
	}
	if health.Broken {
		e.BrokenSince = health.Failure.Since
	}
	if s, _ := r.standby(name); s.Stalled {
		e.Stalled = s.Why
	}
	if view, known := r.Log.View(name); known {
		e.Entries = view.Manifest.Len()
		e.KeepsRemoved = slices.ContainsFunc(gate.Artifacts().Items, func(it artifact.Item) bool {
			isRemoved := view.Manifest.Entry(manifest.Path(it.Path)).Absent()
			return it.State == artifact.Refused && isRemoved && it.Revision > e.Status.Applied
		})
	}
	return e
}

// TreePart begins the name of each loop that brings a tree its files.
const TreePart = "tree "

// Stuck implements web.Source.
func (r *Report) Stuck() []string {
	return lists.Map(r.Loops.Stuck(time.Now()), pulse.Stuck.String)
}

// importHolder returns the name of another member that holds the first import of a tree, or "".
func (r *Report) importHolder(tree string) string {
	view, _ := r.Log.View(tree)
	return r.memberWithImport(func(t *pb.TreeState) bool {
		return t.GetName() == tree && repair.LacksImport(view.Manifest, t.GetHeldImport())
	})
}

// importer returns the name of another member that has yet to send a part of the first import of a tree, or "".
// The log knows of an import from its first part on, and the heartbeats before that.
func (r *Report) importer(tree string) string {
	if view, _ := r.Log.View(tree); view.Importer != "" && view.Importer != string(r.File.Node) {
		return r.importerName(view)
	}
	return r.memberWithImport(func(t *pb.TreeState) bool { return t.GetName() == tree && t.GetImporting() })
}

func (r *Report) importerName(view manifest.View) string {
	member, _ := cluster.Find(r.Members.All(), cluster.NodeID(view.Importer))
	return cmp.Or(member.Name, "a former member")
}

// stalledImporter names the node that has committed a part of the first import of a tree and does not work on the rest, or returns "".
func (r *Report) stalledImporter(tree string) string {
	view, _ := r.Log.View(tree)
	source := cluster.NodeID(view.Importer)
	states := r.Trees.States()
	if source != r.File.Node {
		states = nil
		if h, isAlive := r.Peers.Last(source); isAlive {
			states = h.State.GetTrees()
		}
	}

	if source == "" || trees.WorksOnImport(lists.Named(states, tree), view) {
		return ""
	}
	return r.importerName(view)
}

// memberWithImport returns the name of another member that reports such a tree, or "". The last report of a member
// that is down counts, because the files are still missing. A node with an import of its own serves that.
func (r *Report) memberWithImport(has func(*pb.TreeState) bool) string {
	for _, m := range r.Members.All() {
		h, _ := r.Peers.Last(m.ID)
		if m.ID != r.File.Node && slices.ContainsFunc(h.State.GetTrees(), has) && !slices.ContainsFunc(r.Trees.States(), has) {
			return m.Name
		}
	}
	return ""
}
