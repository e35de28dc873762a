package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/leader"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	membershipRetryInterval = time.Second // pause before a change of membership is tried again
	deadVoterTimeout        = time.Second // a dead voter loses its vote after this time
)

// reconfigure commits a new list of voters, if one node can lead both the old and the new
// voters.
func (w *world) reconfigure(voters []string) bool {
	for _, n := range w.nodes {
		if w.leads(n, w.voters) && w.leads(n, voters) || w.leads(n, w.voters) && !slices.Contains(voters, n.id) && w.quorate(voters) {
			w.trace("voters are now %v", voters)
			w.voters = voters
			w.append(record{voters: voters})
			return true
		}
	}
	return false
}

func (w *world) quorate(voters []string) bool {
	return slices.ContainsFunc(voters, func(id string) bool { return w.leads(w.node(id), voters) })
}

// join adds a node that already has files in its tree.
func (w *world) join() {
	n := w.newNode()
	n.adopt = w.chance(0.3)
	for range w.rng.IntN(6) {
		n.gatewayActs()
	}
	if w.opt.stockFiles {
		n.replace(stockFile, w.text())
	}
	n.rules.joins(n.disk)
	w.admit(n)
}

func (w *world) admit(n *node) {
	if !w.quorate(w.voters) {
		w.after(membershipRetryInterval, func() { w.admit(n) })
		return
	}
	w.trace("node %d joins, adopt %v", n.index, n.adopt)
	w.append(record{cmd: n.announcement()})
	w.servers = append(slices.Clone(w.servers), n.id)
	w.append(record{voters: w.voters})
	n.start()
}

// steer decides about votes as a leader does, and replicates content that too few voters hold.
func (w *world) steer() {
	w.after(2*time.Second, w.steer)
	if !w.quorate(w.voters) {
		return
	}
	var members []leader.Standing
	for _, id := range w.servers {
		n := w.node(id)
		m := leader.Standing{Member: cluster.Member{ID: cluster.NodeID(id), Role: cluster.NonVoter}, Alive: n.alive}
		if slices.Contains(w.voters, id) {
			m.Role = cluster.Voter
		}
		m.Ready = n.alive && !w.oracle.removed[n.id] && n.loop.Status().Applied+3 >= w.oracle.machine.Revision()
		if !n.alive {
			m.Dead = deadVoterTimeout // at once, because dead nodes return within seconds
		}
		members = append(members, m)
	}
	if step, ok := leader.NextStep(members, leader.Policy{Wanted: w.opt.Nodes, Reap: deadVoterTimeout}); ok {
		voters := slices.DeleteFunc(slices.Clone(w.voters), func(id string) bool { return id == string(step.ID) })
		if step.Role == cluster.Voter {
			voters = append(voters, string(step.ID))
		}
		w.reconfigure(voters)
	}
	w.replicate()
}

// replicate copies all content that the log retains to each voter.
func (w *world) replicate() {
	for _, d := range w.oracle.retained() {
		for _, id := range w.voters {
			if n := w.node(id); n.alive && !n.store.durable[d] && n.copyBlob(d) {
				n.store.flush()
			}
		}
	}
}

// demoteSome takes the vote of a random voter. steer gives it back later.
func (w *world) demoteSome() {
	v := w.voters[w.rng.IntN(len(w.voters))]
	if len(w.voters) > 2 {
		w.reconfigure(without(w.voters, v))
	}
}

func without(ids []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(o string) bool { return o == id })
}

// canLose reports whether a majority of the other voters holds all content. Only then may n be
// removed, and a careful operator checks that.
func (w *world) canLose(n *node) bool {
	others := without(w.voters, n.id)
	staying := slices.DeleteFunc(slices.Clone(others), func(id string) bool { return w.oracle.removed[id] })
	for _, d := range w.oracle.retained() {
		if w.holders(d, staying) <= len(others)/2 {
			return false
		}
	}
	return len(others) > 0
}

// removeSome removes a random node for good.
func (w *world) removeSome() {
	if n := w.someNode(); !w.faultsEnded && len(w.servers) >= 3 && !w.remove(n) {
		w.after(membershipRetryInterval, w.removeSome)
	}
}

// remove removes a node for good if that is safe now, and reports whether it was.
func (w *world) remove(n *node) bool {
	if len(w.servers) < 3 || !w.canLose(n) || w.oracle.removed[n.id] || !slices.Contains(w.servers, n.id) || !w.quorate(w.voters) {
		return false
	}
	w.trace("node %d is removed", n.index)
	w.append(record{cmd: command(&pb.Command{Do: &pb.Command_RemoveMember{RemoveMember: &pb.RemoveMember{Id: n.id}}})})
	w.after(w.some(time.Second), func() { w.dismiss(n) })
	return true
}

// dismiss removes the node from Raft, and ends its daemon a little later.
func (w *world) dismiss(n *node) {
	if slices.Contains(w.voters, n.id) && !w.reconfigure(without(w.voters, n.id)) {
		w.after(membershipRetryInterval, func() { w.dismiss(n) })
		return
	}
	w.servers = without(w.servers, n.id)
	w.after(w.some(3*time.Second), func() {
		n.crash(false)
		n.gone = true
		w.ledger.loseConflicts(n)
	})
}

// wipeSome replaces the blob store of a random node by an empty one with another id.
func (w *world) wipeSome() {
	n := w.someNode()
	switch {
	case w.faultsEnded:
		return
	case !w.canLose(n):
		w.after(membershipRetryInterval, w.wipeSome)
		return
	}
	n.crash(false)
	w.trace("node %d loses its blob store", n.index)
	n.epoch++
	n.store = newStore(fmt.Sprintf("%s-%d", n.store.id, n.epoch))
	w.ledger.loseConflicts(n)
	n.saved.conflicts = nil
	w.after(w.some(4*time.Second), n.start)
}
