package sim

import (
	"time"

	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/manifest"
)

// switchOracle checks when one node switches and returns, against what the file server really did.
type switchOracle struct {
	failsSince   time.Time // the last probe that found the mount working, or the first of this run
	answersSince time.Time // the last probe that got no answer, or the first of this run
	ableSince    time.Time // since when the daemon has run with a complete copy
	returns      int       // how often this run of the daemon has gone back by itself
}

// switchSlack is how much later than standby_after a switch may be complete.
const switchSlack = 4 * standby.StepInterval

// probed records the result of a probe, and checks that the node does not stay on a failed mount for
// much longer than its setting says.
func (o *switchOracle) probed(n *node, health standby.Health) {
	w, limit := n.w, n.w.opt.Standby.After+switchSlack
	if !health.Failed() || o.failsSince.IsZero() {
		o.failsSince = w.now
	}
	if !health.Answers() || o.answersSince.IsZero() {
		o.answersSince = w.now
	}
	if !n.standby.local.Filled || o.ableSince.IsZero() {
		o.ableSince = w.now
	}
	if failed := w.now.Sub(o.failsSince); failed > limit && w.now.Sub(o.ableSince) > limit {
		w.fail("Standby: node %d is still on a mount that failed %v ago", n.index, failed)
	}
}

// switches checks that a short interruption switches nothing.
func (o *switchOracle) switches(n *node) {
	if failed := n.w.now.Sub(o.failsSince); failed < n.w.opt.Standby.After {
		n.w.fail("Standby: node %d switches after an interruption of %v", n.index, failed)
	}
}

// returnsByItself checks that nothing flaps. The mount must have answered for the set time, and
// for twice as long after each return that did not last.
func (o *switchOracle) returnsByItself(n *node) {
	w := n.w
	wait := w.opt.Standby.Return << o.returns
	if answered := w.now.Sub(o.answersSince); wait == 0 || answered < wait {
		w.fail("Standby: node %d flaps: it goes back after %v, and has done so %d times before", n.index, answered, o.returns)
	}
}

// wasDeleted reports whether p or a directory above it is in d.deleted.
func (d *disk) wasDeleted(p manifest.Path) bool {
	return p != "" && (d.deleted[p] || d.wasDeleted(p.Dir()))
}
