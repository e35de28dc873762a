package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/loop"
)

type memberInfo = cluster.Member

// offer is a changeset that a node proposes. Its content goes to the voters first, then it
// goes to the log.
type offer struct {
	n        *node
	life     int // the run of the daemon that waits for the answer
	batch    proposal
	cs       manifest.Changeset
	cmd      *pb.Command
	content  []manifest.Digest
	voters   map[string]string // the stores of the voters by node id, as the proposer knows them
	flushed  bool              // the proposer's own store has the content on disk
	sent     bool              // the changeset was sent to the log
	over     bool
	deadline time.Time
}

// offer begins to propose a batch of changes.
func (n *node) offer(e loop.Propose) {
	o := &offer{n: n, life: n.life, batch: proposal{e, n.skew}, voters: map[string]string{}}
	o.cs = manifest.Changeset{
		Tree: treeName, Origin: e.Origin, Time: n.wall(), Changes: slices.Clone(e.Changes),
	}
	for i, c := range e.Changes {
		if c.MissingSince != 0 { // the loop here has no wall clock
			o.cs.Changes[i].MissingSince += int64(n.skew)
		}
	}
	if n.w.opt.Checks || e.HasUnit {
		o.cs.Mode = manifest.Atomic
	}
	for _, c := range e.Changes {
		if c.New.HasContent() {
			o.content = append(o.content, c.New.Digest)
		}
	}
	n.begin(e.Begun, func() {
		if len(o.content) == 0 {
			n.later(time.Millisecond, o.submit)
			return
		}
		o.replicate()
	})
}

// replicate sends the content to all members, and submits the changeset when a majority of the
// voters has it.
func (o *offer) replicate() {
	n, w := o.n, o.n.w
	texts := make([]string, len(o.content))
	for k, d := range o.content {
		if !n.store.has(d) {
			w.fail("node %d offers content that it does not have", n.index)
		}
		texts[k] = n.store.blobs[d]
	}
	stores := map[string]string{}
	for _, m := range n.machine.Members() {
		stores[string(m.ID)] = m.Store
	}
	for _, id := range n.machine.Voters() {
		o.voters[id] = stores[id]
	}
	n.later(5*time.Millisecond, func() {
		n.store.flush()
		o.flushed = true
		o.receipt(n, n.store.id)
	})
	for _, m := range n.peers() {
		peer := w.node(string(m.ID))
		if peer == n {
			continue
		}
		w.send(n, peer, func() {
			for _, text := range texts {
				peer.store.put(text)
			}
			peer.store.flush()
			id := peer.store.id
			w.send(peer, n, func() { o.receipt(peer, id) })
		})
	}
	limit := 20 * time.Second
	if w.chance(0.1) {
		limit = time.Second
	}
	w.after(limit, n.whileRunning(func() {
		if !o.sent {
			o.end(manifest.Result{}, errors.New("content cannot reach a majority of the voters"))
		}
	}))
}

// receipt counts a receipt. The same receipt may arrive twice.
func (o *offer) receipt(from *node, store string) {
	if o.sent || o.dead() {
		return
	}
	o.cs.Receipts = append(o.cs.Receipts, manifest.Receipt{Node: from.id, Store: store})
	have := map[string]bool{}
	for _, r := range o.cs.Receipts {
		if s, ok := o.voters[r.Node]; ok && s == r.Store {
			have[r.Node] = true
		}
	}
	if o.flushed && len(have) > len(o.voters)/2 {
		o.submit()
	}
}

// submit sends the changeset to the log with a new id.
func (o *offer) submit() {
	n, w := o.n, o.n.w
	if o.over {
		return
	}
	if o.batch.Creates() && n.applied < n.backlog {
		o.end(manifest.Result{}, loop.ErrBacklog)
		return
	}
	later, _ := n.machine.Since(treeName, o.batch.AsOf)
	if answer, outdated := o.batch.Outdated(n.id, later); outdated {
		o.end(answer, nil)
		return
	}
	if !n.hasRoot() {
		o.end(manifest.Result{}, errors.New("the root is lost"))
		return
	}
	if n.editsWait() {
		o.end(manifest.Result{}, errEditsWait)
		return
	}
	o.sent = true
	n.journals.sent = append(n.journals.sent, o.cs.Time)
	n.seq++
	o.cs.ID = manifest.ChangesetID{Node: n.id, Seq: n.seq}
	w.oracle.deletions.proposals[o.cs.ID] = o.batch
	for _, c := range o.cs.Changes {
		w.oracle.deletions.approved[changeID{o.cs.ID, c.Path}] = n.excuseFor(c.Path, approvedPath, approvedRoot)
		if c.New.Kind == manifest.File && c.New.Size == 0 && n.excused(c.Path, damagedAsNew, damagedAndIgnored, approvedPath) {
			w.ledger.emptied[changeID{o.cs.ID, c.Path}] = true
		}
	}
	o.cmd = command(&pb.Command{TimeNs: n.wall(), Do: &pb.Command_Propose{Propose: proto.FromChangeset(o.cs)}})
	o.deadline = w.now.Add(15 * time.Second)
	if w.chance(0.1) {
		o.deadline = w.now.Add(w.some(time.Second))
	}
	o.attempt()
}

// dead reports whether the offer has ended, or its daemon has.
func (o *offer) dead() bool { return o.over || o.life != o.n.life }

// attempt sends the command to the current leader, and tries again until there is an answer.
// Earlier copies may still arrive and be committed, too.
func (o *offer) attempt() {
	n, w := o.n, o.n.w
	switch {
	case o.over:
		return
	case !w.now.Before(o.deadline):
		o.end(manifest.Result{}, errors.New("not committed in time"))
		return
	}
	if l := w.leader(n); l != nil {
		w.send(n, l, func() {
			if !w.leads(l, w.voters) {
				return
			}
			out := w.append(record{cmd: o.cmd})
			if n.on != nil && n.on.onProposal != nil {
				n.on.onProposal(n)
			}
			w.send(l, n, func() { o.answered(out) })
		})
	}
	n.later(400*time.Millisecond, o.attempt)
}

func (o *offer) answered(out *pb.Outcome) {
	if o.dead() || o.n.maybeCrash() {
		return
	}
	switch code := machine.Code(out.GetCode()); {
	case code == machine.Done:
		res := proto.ToResult(out.GetResult())
		o.n.w.oracle.acknowledged(o.n.w, o.cs, res)
		o.end(res, nil)
	case code == machine.CodeReceipts, code == machine.CodeNotMember && o.n.w.oracle.removed[o.n.id]:
		o.end(manifest.Result{}, machine.OutcomeErr(out))
	default:
		o.n.w.fail("node %d: changeset %s is refused: %v", o.n.index, o.cs.ID, machine.OutcomeErr(out))
	}
}

func (o *offer) end(res manifest.Result, err error) {
	if o.over {
		return
	}
	o.over = true
	if err != nil {
		err = fmt.Errorf("propose: %w", err)
	}
	o.n.post(loop.Proposed{Batch: o.batch.Batch, Result: res, Err: err})
}
