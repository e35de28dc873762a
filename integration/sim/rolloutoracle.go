package sim

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// rolloutOracle checks the decisions about rollouts against the gateways that have tried each change.
type rolloutOracle struct {
	manifests []*manifest.Manifest     // by revision
	tolerated map[manifest.Digest]bool // contents for which people have repaired the gateways

	// These belong to the present rollout.
	passed  manifest.Revision                 // the newest revision whose files have passed a step
	doomed  bool                              // a person has aborted it, or the files of passed have failed
	victims map[manifest.Digest][]*node       // the gateways that have failed with each committed content
	hidden  map[gatewayPath]manifest.Revision // the revision that a local edit hid when the gateway last read the path
}

type gatewayPath struct {
	node *node
	path manifest.Path
}

func newRolloutOracle() rolloutOracle {
	return rolloutOracle{
		manifests: []*manifest.Manifest{manifest.New()}, tolerated: map[manifest.Digest]bool{},
		victims: map[manifest.Digest][]*node{}, hidden: map[gatewayPath]manifest.Revision{},
	}
}

func (t *rolloutOracle) tolerate(e manifest.Entry) { t.tolerated[e.Digest] = true }

// tried notes that a gateway has read some files.
func (t *rolloutOracle) tried(n *node, s treeSnapshot) {
	v := n.w.oracle.view()
	v.Manifest.All(func(p manifest.Path, c manifest.Node) bool {
		d := c.Entry.Digest
		delete(t.hidden, gatewayPath{n, p})
		switch {
		case v.Rollout == nil || n.w.defectOf(c.Entry, n.index) == harmless || v.Rollout.UpTo(n.id) < c.Revision:
		case s.entries[p].Digest != d:
			if s.excuses[p] != "" {
				t.hidden[gatewayPath{n, p}] = c.Revision
			}
			// The gateway recovers through an edit that its node cannot know of, which looks like a repair by a later revision.
			if k := slices.Index(t.victims[d], n); k >= 0 && n.rules.unnoticed[p] {
				n.w.use(unnoticedEdit)
				t.victims[d] = slices.Delete(t.victims[d], k, k+1)
			}
		case !slices.Contains(t.victims[d], n):
			t.victims[d] = append(t.victims[d], n)
		}
		return true
	})
}

// take checks a record of the log. before is the tree before it, and steer is its decision or nil.
func (t *rolloutOracle) take(w *world, before manifest.View, steer *pb.SteerRollout, out *pb.Outcome) {
	v := w.oracle.view()
	for manifest.Revision(len(t.manifests)) <= v.Revision {
		t.manifests = append(t.manifests, v.Manifest)
		t.forgetGone(v.Manifest)
	}
	if r := before.Rollout; r != nil && steer != nil && machine.Code(out.GetCode()) == machine.Done {
		t.decided(w, before, steer)
	}
	if before.Rollout == nil || v.Rollout != nil {
		return
	}
	// People repair the gateways that fail with the files that are now released to all nodes. The hooks must notice that.
	v.Manifest.All(func(_ manifest.Path, c manifest.Node) bool { t.tolerate(c.Entry); return true })
	t.passed, t.doomed = 0, false
	clear(t.victims)
	clear(t.hidden)
}

// decided checks a decision about the rollout of v.
func (t *rolloutOracle) decided(w *world, v manifest.View, steer *pb.SteerRollout) {
	r, byLeader := v.Rollout, steer.GetNode() != ""
	switch machine.RolloutAction(steer.GetAction()) {
	case machine.RolloutRelease:
		if steer.GetProven() {
			t.passed = r.Newest
		}
		if slices.ContainsFunc(steer.GetNodes(), func(id string) bool { return !r.Reached(id) }) {
			t.checkRelease(w, v, steer.GetNodes(), steer.GetProven())
		}
	case machine.RolloutFinish:
		if byLeader {
			t.checkRelease(w, v, nil, true)
		}
	case machine.RolloutAbort:
		t.doomed = true
	case machine.RolloutReturn:
		t.doomed = t.doomed || t.passed == r.Newest
	case machine.RolloutRevert:
		if r.BackTo() < t.passed && !t.doomed {
			w.fail("Gateway: revision %d has passed, and is reverted because of %d", t.passed, r.Newest)
		}
		t.passed, t.doomed = w.oracle.last, false
	case machine.RolloutPause:
		t.checkPause(w, v, steer.GetWhy())
	case machine.RolloutResume:
		if !byLeader { // the person has seen the failure and takes the risk
			clear(t.victims)
		}
	}
}

// forgetGone forgets the failures with contents that a tree does not have any more.
func (t *rolloutOracle) forgetGone(m *manifest.Manifest) {
	kept := map[manifest.Digest][]*node{}
	m.All(func(_ manifest.Path, c manifest.Node) bool {
		kept[c.Entry.Digest] = t.victims[c.Entry.Digest]
		return true
	})
	t.victims = kept
}

// checkPause fails the run if the leader asks for a person without one of the two known reasons.
func (t *rolloutOracle) checkPause(w *world, v manifest.View, why string) {
	unmarked := v.Rollout.BackTo() < t.passed && t.passed < v.Rollout.Newest && w.oracle.reverts[t.passed]
	if unmarked || deletesMost(v.Manifest, t.manifests[v.Rollout.BackTo()]) {
		w.use(revertNeedsHuman)
		return
	}
	w.fail("Unattended: the rollout of %s waits for a person: %s", v.Rollout.Doubted(), why)
}

// deletesMost reports whether going back to an earlier tree deletes more than half of the files.
func deletesMost(now, earlier *manifest.Manifest) bool {
	files, deleted := 0, 0
	now.All(func(p manifest.Path, c manifest.Node) bool {
		if c.Entry.IsLeaf() {
			files++
			if earlier.Entry(p).Absent() {
				deleted++
			}
		}
		return true
	})
	return 2*deleted > files
}

// checkRelease fails the run if a bad content goes beyond the step in which it has failed. The
// release is to some nodes, or to all if there are none. It is a further step, or adds canaries.
func (t *rolloutOracle) checkRelease(w *world, v manifest.View, to []string, furtherStep bool) {
	r := v.Rollout
	v.Manifest.All(func(p manifest.Path, c manifest.Node) bool {
		d := c.Entry.Digest
		isNew := func(id string) bool { return !hasContent(t.manifests[r.UpTo(id)], d) }
		if c.Entry.Kind != manifest.File || to != nil && !slices.ContainsFunc(to, isNew) {
			return true
		}
		failed, leftOut := 0, 0
		for _, n := range t.victims[d] {
			if n.leftOut(c.Revision) {
				leftOut++
			} else {
				failed++
			}
		}
		untried := furtherStep && w.defectOf(c.Entry, everyNode) != harmless
		switch {
		case furtherStep && failed > 0, failed >= r.Rules.Canary, untried && !t.hiddenFromAll(w, r, p, c.Revision):
			w.fail("Gateway: %q of revision %d has failed on %d gateways, and is released to %v", p, c.Revision, failed, to)
		case untried:
			w.use(hiddenByEdit)
		case furtherStep && leftOut > 0, failed+leftOut >= r.Rules.Canary:
			w.use(gatewayLeftOut)
		}
		return true
	})
}

// hasContent reports whether a tree has a content at any path.
func hasContent(m *manifest.Manifest, d manifest.Digest) (has bool) {
	m.All(func(_ manifest.Path, c manifest.Node) bool { has = has || c.Entry.Digest == d; return !has })
	return has
}

// hiddenFromAll reports whether local edits hide a revision of a path from all gateways that
// could have tried it, and there is such a gateway.
func (t *rolloutOracle) hiddenFromAll(w *world, r *manifest.Rollout, p manifest.Path, rev manifest.Revision) (hidden bool) {
	for _, n := range w.nodes {
		switch {
		case t.hidden[gatewayPath{n, p}] == rev:
			hidden = true
		case !n.gone && r.UpTo(n.id) >= rev && !n.leftOut(rev):
			return false
		}
	}
	return hidden
}

// leftOut reports whether the leader has last heard that the gateway is held or blocked before a
// revision. The next heartbeat that says otherwise ends that.
func (n *node) leftOut(rev manifest.Revision) bool {
	var states []*pb.TreeState
	if leader := n.w.term.leader; leader == n {
		states = append(states, n.treeState())
	} else {
		heard, _ := leader.steers.peers.Last(cluster.NodeID(n.id))
		states = heard.State.GetTrees()
	}
	return slices.ContainsFunc(states, func(s *pb.TreeState) bool {
		g := s.GetGateway()
		held := s.GetHealth().GetHeld() && g.GetObstacle().GetRevision() <= uint64(rev)
		return held || g.GetWaits() != "" && g.GetLoaded() < uint64(rev)
	})
}
