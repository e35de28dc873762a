package sim

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/internal/rollout/control"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// leaderState has the real parts of a daemon that collect heartbeats and decide about rollouts.
type leaderState struct {
	control *control.RolloutControl // nil without rollouts
	peers   *peers.Heartbeats
	woken   bool // a step is scheduled
}

// term says which node steers rollouts, and since when.
type term struct {
	leader *node
	life   int
	since  time.Time
}

func (n *node) startSteering() {
	if !n.w.opt.Rollouts {
		return
	}
	self, now := cluster.NodeID(n.id), func() time.Time { return n.w.now }
	heard := peers.New(peers.Config{Self: self, Now: now})
	own := func() []*pb.TreeState { return []*pb.TreeState{n.treeState()} }
	n.steers = leaderState{peers: heard, control: &control.RolloutControl{
		Self: self, Log: nodeLog{n.machine, n}, Now: now, Logger: slog.New(slog.DiscardHandler),
		Gateways: control.Gateways{Self: self, Members: n.machine.Members, Peers: heard, Own: own, Now: now},
		Has:      func(manifest.Digest) bool { return true }, Spread: n.w.receiptsFor,
	}}
	n.w.after(n.w.some(time.Second), n.whileRunning(n.sendHeartbeat))
}

// sendHeartbeat sends the node's state to the others once a second, and looks at the rollout.
func (n *node) sendHeartbeat() {
	w := n.w
	w.after(time.Second, n.whileRunning(n.sendHeartbeat))
	if w.faultsEnded && w.oracle.view().Rollout == nil {
		return // saves time, because only rollouts need heartbeats here
	}
	state := &pb.NodeState{Id: n.id, Trees: []*pb.TreeState{n.treeState()}}
	for _, o := range w.nodes {
		// Heartbeats do not overtake each other, because a node has one call at a time to each member.
		if o == n || !w.hears(o, n) || !w.faultsEnded && w.chance(0.03) {
			continue
		}
		if err := o.steers.peers.Hear(cluster.NodeID(n.id), state, nil); err != nil {
			w.fail("node %d refuses a heartbeat: %v", o.index, err)
		}
	}
	n.wakeSteering()
}

// wakeSteering schedules a look at the rollout.
func (n *node) wakeSteering() {
	if n.steers.control == nil || n.steers.woken {
		return
	}
	n.steers.woken = true
	n.later(5*time.Millisecond, func() {
		n.steers.woken = false
		n.steers.control.Step(context.Background(), n.leadsSince())
	})
}

// leadsSince returns since when the node leads, or zero. The node takes over if the leader has lost
// its majority, and sometimes without a reason.
func (n *node) leadsSince() time.Time {
	w, t := n.w, &n.w.term
	vacant := t.leader == nil || t.leader.life != t.life || !w.leads(t.leader, w.voters)
	if (vacant || !w.faultsEnded && w.chance(0.005)) && w.leads(n, w.voters) {
		w.trace("node %d leads", n.index)
		*t, vacant = term{leader: n, life: n.life, since: w.now}, false
	}
	if vacant || t.leader != n {
		return time.Time{}
	}
	return t.since
}

// nodeLog is the log as the leader's code of a node sees it.
type nodeLog struct {
	*machine.Machine
	n *node
}

// Propose takes one release back on gateways that poll, and the simulator has none of these.
func (nodeLog) Propose(context.Context, manifest.Changeset) (manifest.Result, error) {
	return manifest.Result{}, errors.ErrUnsupported
}

func (l nodeLog) Leader() (cluster.NodeID, bool) {
	if t := l.n.w.term; t.leader != nil {
		return cluster.NodeID(t.leader.id), true
	}
	return "", false
}

// Watch returns a channel that never receives, because wakeSteering schedules the steps.
func (nodeLog) Watch() (<-chan struct{}, func()) { return nil, func() {} }

// Do commits a command, and sometimes fails to.
func (l nodeLog) Do(_ context.Context, cmd *pb.Command) (*pb.Outcome, error) {
	w, steer := l.n.w, cmd.GetSteerRollout()
	if !w.faultsEnded && w.chance(0.05) {
		return nil, errors.New("not committed in time")
	}
	w.trace("node %d steers the rollout: %d %v, proven %v: %s",
		l.n.index, steer.GetAction(), steer.GetNodes(), steer.GetProven(), steer.GetWhy())
	cmd.TimeNs = l.n.wall()
	return w.append(record{cmd: command(cmd)}), nil
}

// receiptsFor lists the stores of running nodes that have all of some content.
func (w *world) receiptsFor(_ context.Context, blobs []manifest.BlobRef, _ manifest.Bases) (receipts []manifest.Receipt, _ error) {
	for _, n := range w.nodes {
		if n.alive && !slices.ContainsFunc(blobs, func(b manifest.BlobRef) bool { return !n.store.durable[b.Digest] }) {
			receipts = append(receipts, manifest.Receipt{Node: n.id, Store: n.store.id})
		}
	}
	return receipts, nil
}
