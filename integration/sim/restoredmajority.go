package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/internal/members/recommit"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/loop"
)

// A restore of a majority takes two worlds with one seed. Both run until the snapshot, so they are equal there. One goes on through
// the day that is lost. Its intact nodes then move into the other one, which stands for the restored disks.

const (
	phaseTime   = 10 * time.Second // of the changes before the snapshot, of the lost ones, and of those after the restore
	releaseName = "shop_"
)

// runRestoredMajority restores most voters, and lets the others return with the real decisions of package recommit.
// restoredoracle.go has what must hold.
func runRestoredMajority(opt Options) error {
	today, restored := runUntilSnapshot(opt), runUntilSnapshot(opt)
	shared := len(today.log)

	today.rng = rand.New(rand.NewPCG(opt.Seed, 43))
	intact := today.nodes[machine.Majority(opt.Nodes):]
	for _, n := range intact {
		if today.chance(0.6) { // its log will have revisions whose content has not arrived
			today.after(today.some(phaseTime), func() { n.crash(false) })
		}
	}
	today.livePhase(today.nodes)
	today.runFor(today.some(3 * time.Second))
	if today.fault != nil {
		return today.fault
	}

	r := &restore{world: restored, today: today, shared: restored.oracle.last}
	for _, n := range intact {
		n.crash(false)
		known := max(n.applied, shared)
		records := known + today.rng.IntN(len(today.log)-known+1)
		r.away = append(r.away, returning{node: n, old: today.replay(records), records: records})
	}

	today.runFor(2 * time.Second) // a program that has a file open ends its write, because its events stay in that world
	return r.run()
}

// restoredMajorityOptions has no other faults, because a crash of a restored node is like any other.
func restoredMajorityOptions(seed uint64) Options {
	o := DefaultOptions(seed)
	nodes := []int{3, 5}[seed%2]
	return Options{Seed: seed, Nodes: nodes, Paths: o.Paths, Writes: o.Writes, Limit: manifest.DeleteLimit{Count: 1 << 30, Percent: 100},
		history: true, restoresMajority: true}
}

func runUntilSnapshot(opt Options) *world {
	w := newWorld(opt)
	w.createCluster()
	w.livePhase(w.nodes)
	w.runFor(time.Minute)
	return w
}

// livePhase lets the gateways of some nodes write, and operators decide.
func (w *world) livePhase(writers []*node) {
	onSomeNode := func(act func(*node)) {
		w.after(w.some(phaseTime), func() {
			if n := writers[w.rng.IntN(len(writers))]; n.alive {
				act(n)
			}
		})
	}

	for range w.rng.IntN(w.opt.Writes / 3) {
		onSomeNode((*node).gatewayActs)
	}
	for range w.rng.IntN(3) {
		onSomeNode((*node).releaseNextVersion)
	}
	for range w.rng.IntN(8) {
		onSomeNode(func(*node) { w.operatorDecides() })
	}
	w.runFor(phaseTime)
}

// releaseNextVersion replaces the versions of an application by one with another name. Sometimes that takes two revisions.
func (n *node) releaseNextVersion() {
	earlier := lists.Filter(n.disk.below(""), isRelease)
	text := n.w.text()
	next := manifest.Path(fmt.Sprint(releaseName, n.w.texts))

	steps := []func(){
		func() { n.replace(next, text) },
		func() {
			for _, p := range earlier {
				n.removeAll(p)
			}
		},
	}
	first := n.w.rng.IntN(2)
	steps[first]()
	n.w.after(time.Duration(n.w.rng.IntN(2))*2*time.Second, n.whileRunning(steps[1-first]))
}

func claimsOfRelease(p manifest.Path, _ manifest.Entry) []unit.Claim {
	if isRelease(p) {
		return []unit.Claim{releaseName}
	}
	return nil
}

// replay returns the state after the first records of the log.
func (w *world) replay(records int) *machine.Machine {
	m := machine.NewMachine()
	for _, r := range w.log[:records] {
		r.apply(m)
	}
	return m
}

// restore is the world of the restored disks.
type restore struct {
	*world
	today  *world
	shared manifest.Revision
	away   []returning
}

// returning is an intact node with the state of the log that it gives up.
type returning struct {
	*node
	old     *machine.Machine
	records int // of that log
	copies  []recommit.Copy
}

func (r *restore) run() error {
	w := r.world
	restored := w.nodes[:machine.Majority(w.opt.Nodes)]
	for _, n := range w.nodes[len(restored):] {
		n.crash(false)
	}
	w.runFor(r.today.now.Sub(w.now) + time.Hour)
	w.texts = r.today.texts
	sharedRecords := len(w.log)
	if w.chance(0.7) {
		w.livePhase(restored)
	}
	decidedSince := slices.Clone(w.log[sharedRecords:])

	w.rng.Shuffle(len(r.away), func(i, j int) { r.away[i], r.away[j] = r.away[j], r.away[i] })
	for i := range r.away {
		w.runFor(time.Minute)
		r.comeBack(&r.away[i])
	}

	w.endFaults()
	w.settle(settleTimeout)
	if w.fault == nil {
		w.checkSettled()
		r.checkAcknowledged()
		r.checkDecisions(decidedSince)
	}
	return w.fault
}

// comeBack does for one node what recommit.Node does. Sometimes it does all twice, as after a crash.
func (r *restore) comeBack(back *returning) {
	w, n := r.world, back.node
	n.w, w.nodes[n.index] = w, n
	n.snap, n.journals = nil, journals{}
	n.store.flush()
	r.adoptPast(back)

	for range 1 + w.rng.IntN(2) {
		r.repeatDecisions(back)
		r.repeatRevisions(back)
	}

	edit := r.editWhileDown(back)
	n.start()
	w.runFor(time.Minute)
	r.checkEdit(edit)
}

func (r *restore) repeatDecisions(back *returning) {
	const maxRounds = 100
	old := back.old.Decisions()

	for _, compare := range []func(recommit.Comparison) ([]*pb.Command, bool){recommit.Comparison.Access, recommit.Comparison.Settings} {
		for round := 0; r.fault == nil; round++ {
			present := r.oracle.machine.Decisions()
			next, isDone := compare(recommit.Comparison{Old: old, Present: present, Self: cluster.NodeID(back.id), Now: r.now.UnixNano()})
			if isDone {
				break
			}
			if round == maxRounds {
				r.fail("Unattended: node %d never ends repeating its decisions: %v", back.index, next)
			}

			for _, cmd := range next {
				r.decide(cmd)
			}
			r.leaderUsesCA()
		}
	}
}

func (r *restore) repeatRevisions(back *returning) {
	lost := recommit.Lost{Tree: treeName, Old: back.old, Present: r.oracle.machine, Has: back.store.has, Claims: claimsOfRelease}
	lost.Times = r.oracle.machine.Decisions().Times
	plan, _ := lost.Plan()

	if len(plan.Changes) > 0 {
		r.checkPlan(back, plan)
		r.commitAgain(back.node, plan.Changes)
	}
	if len(plan.Returned) > 0 {
		r.decide(&pb.Command{Do: &pb.Command_Remember{Remember: &pb.Remember{Times: plan.Returned}}})
	}

	lost.Times, lost.IsFinal = r.oracle.machine.Decisions().Times, true
	plan, _ = lost.Plan()
	back.copies = append(back.copies, plan.Copies...)
	for _, c := range lists.Filter(plan.Copies, func(c recommit.Copy) bool { return !c.LacksContent && !c.WasDeleted }) {
		back.saved.conflicts = append(back.saved.conflicts, conflict{c.Path, c.Entry})
	}
	if c, found := lists.Find(plan.Copies, func(c recommit.Copy) bool { return c.Why == recommit.NotCommitted }); found {
		r.fail("NoLoss: %q was committed again, and is saved as if that had failed", c.Path)
	}
	back.saved.rebase(loop.Rebase{Shared: plan.Shared, To: r.oracle.view()})
}

// commitAgain gives the content of some changes to all nodes, and commits them.
func (r *restore) commitAgain(n *node, changes []manifest.Change) {
	n.seq += reservedProposals
	set := recommit.Changeset(treeName, changes, r.now)
	set.ID = manifest.ChangesetID{Node: n.id, Seq: n.seq}

	for _, o := range r.nodes {
		for _, c := range changes {
			if text, has := n.store.blobs[c.New.Digest]; has {
				o.store.put(text)
			}
		}
		o.store.flush()
		set.Receipts = append(set.Receipts, manifest.Receipt{Node: o.id, Store: o.store.id})
	}

	out := r.append(record{cmd: machine.NewProposal(proto.FromChangeset(set), r.now.UnixNano())})
	if out.GetResult().GetRevision() == 0 || len(out.GetResult().GetRefused()) > 0 {
		r.fail("NoLoss: the cluster refuses the lost changes of node %d: %v", n.index, out)
	}
}

func (s *savedState) rebase(to loop.Rebase) {
	st := loop.State{Ancestors: loop.NewAncestorMap(), Notes: s.notes, Followed: s.followed, Reached: s.reached}
	for p, a := range s.ancestors {
		st.Ancestors.Set(p, a)
	}

	moved := to.Of(st)
	if moved == nil {
		return
	}
	for p, a := range moved.Ancestors {
		s.ancestors[p] = a
	}
	for p, n := range moved.Notes {
		s.notes[p] = n
	}
	s.followed, s.reached, s.removed = moved.Followed, 0, nil
}
