package sim

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/loop"
)

// RolloutOptions returns HookOptions for a cluster that releases all changes step by step. The
// leaders revert the changes that make gateways fail.
func RolloutOptions(seed uint64) Options {
	o := HookOptions(seed)
	rng := rand.New(rand.NewPCG(seed, 13))
	o.Rollouts, o.Canaries = true, 1+rng.IntN(4)/3
	o.Writes, o.Chaos = 5+rng.IntN(20), time.Duration(30+rng.IntN(60))*time.Second
	if rng.IntN(2) == 0 {
		o.Nodes = 5
	}
	o.Trims = rng.IntN(4)
	return o
}

func (w *world) rolloutRules() *manifest.RolloutRules {
	return &manifest.RolloutRules{Canary: max(1, w.opt.Canaries), StepPercent: 25, HealthFor: 2 * time.Second}
}

// releaseLog has the nodes to which each revision was ever released.
type releaseLog map[manifest.Revision]map[string]bool

// take records after each record of the log which revisions each node may place. A file that stays
// in the tree after a revert is released, even if its revision is one of the reverted ones.
func (r releaseLog) take(w *world) {
	v := w.oracle.view()
	v.Manifest.All(func(_ manifest.Path, n manifest.Node) bool { delete(w.oracle.back, n.Revision); return true })
	for _, n := range w.nodes {
		for rev := v.ReleasedTo(n.id); rev > 0 && !r[rev][n.id]; rev-- {
			if w.oracle.back[rev] {
				continue // it was reverted, so no node gets it any more
			}
			if r[rev] == nil {
				r[rev] = map[string]bool{}
			}
			r[rev][n.id] = true
		}
	}
}

// checkReleased fails the run if a node places a revision that was never released to it.
func (n *node) checkReleased(s loop.Step) {
	if rev := s.New.Revision; n.w.opt.Rollouts && rev > 0 && !n.w.oracle.released[rev][n.id] {
		n.w.fail("Gateway: node %d places %q of revision %d, which was not released to it", n.index, s.Path, rev)
	}
}

// view returns the tree as the node may take it, like the gate between the log and the syncer.
func (n *node) view() (manifest.View, bool) {
	v, ok := n.machine.View(treeName)
	upTo := v.ReleasedTo(n.id)
	if n.hold > 0 {
		upTo = min(upTo, n.hold)
	}
	if upTo == v.Revision {
		return v, ok
	}
	commits, whole := n.machine.Since(treeName, upTo)
	if !whole && upTo != n.hold {
		n.w.fail("node %d lacks the history of a rollout", n.index)
	}
	return v.Before(upTo, commits), ok && whole
}

// editsWait reports whether the node is held, or a rollout has not come to it. Then its offers end
// without effect.
func (n *node) editsWait() bool {
	v, _ := n.machine.View(treeName)
	return !v.Rollout.Reached(n.id) || n.hold > 0
}

var errEditsWait = errors.New("edits on this node wait for a rollout or a hold")

// onTrial reports whether the node has a change that a rollout has not released to all nodes.
func (n *node) onTrial() bool {
	v, _ := n.machine.View(treeName)
	return v.Rollout != nil && v.Rollout.UpTo(n.id) > v.Rollout.Base
}

// holdTree lets an operator hold the node's tree for a while.
func (n *node) holdTree() {
	if !n.alive || n.hold > 0 || !n.reader.read || n.reader.at == 0 {
		return
	}
	n.hold = n.reader.at
	n.w.trace("node %d is held at revision %d", n.index, n.hold)
	n.w.after(n.w.some(20*time.Second), func() {
		n.w.trace("node %d is not held any more", n.index)
		n.hold = 0
		if n.alive {
			n.readLog()
		}
	})
}

// reactToSickness lets an operator hold, restart, stop or remove an unhealthy gateway.
func (n *node) reactToSickness() {
	w := n.w
	if w.faultsEnded || !w.chance(w.opt.Reactions) {
		return
	}
	w.after(w.some(2*time.Second), func() {
		switch k := w.rng.IntN(5); {
		case w.faultsEnded:
		case k < 2:
			n.holdTree()
		case k < 4: // a restart, or a stop that lasts longer than the leader waits
			n.crash(false)
			w.after(w.some([]time.Duration{time.Second, 20 * time.Second}[k-2]), n.start)
		default:
			w.remove(n)
		}
	})
}

// decidePauses lets a person go on with a paused rollout, or revert its change.
func (w *world) decidePauses() {
	w.after(3*time.Second, w.decidePauses)
	r := w.oracle.view().Rollout
	if r == nil || r.State != manifest.RolloutPaused || !w.quorate(w.voters) {
		return
	}
	actions := []machine.RolloutAction{machine.RolloutResume, machine.RolloutFinish, machine.RolloutAbort}
	hadFiles := false
	w.trials.manifests[r.Base].All(func(_ manifest.Path, c manifest.Node) bool { hadFiles = c.Entry.IsLeaf(); return !hadFiles })
	if !hadFiles { // an abort would empty the tree
		actions = actions[:2]
	}
	action := actions[w.rng.IntN(len(actions))]
	w.trace("a person decides %d about the rollout of %s", action, r.Doubted())
	steer := &pb.SteerRollout{Tree: treeName, Action: uint32(action)}
	w.append(record{cmd: command(&pb.Command{Do: &pb.Command_SteerRollout{SteerRollout: steer}})})
}
