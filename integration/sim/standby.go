package sim

import (
	"time"

	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/syncer/operation"
)

// standbyCopy is the standby copy of a node, and the daemon's decision about it. The decision is the real one.
type standbyCopy struct {
	mount, local *place
	active       bool   // the daemon's records say that the tree is on the copy
	journal      *place // where a move that has begun leads, or nil

	// State in the daemon's memory.
	decision   standby.State
	supervisor *supervisor
	cutOff     bool // the last step found no quorum
	missed     int  // length of the log when two steps in a row last found none, so that the node had lost its leader

	truth    switchOracle
	restarts *restarts // nil unless the gateway is restarted for a switch
}

func newStandbyCopy(n *node) *standbyCopy {
	return &standbyCopy{mount: newPlace(n.disk, n.rules), local: newPlace(newDisk(), newNodeOracle())}
}

// startStandby completes a move that a crash has interrupted, and forgets what the last run has seen.
func (n *node) startStandby() {
	if s := n.standby; s != nil {
		s.decision = standby.State{}
		s.truth = switchOracle{}
		s.supervisor = &supervisor{requests: map[operation.ID]request{}}
		n.recoverMove()
		n.startRestarts()
		if n.w.opt.overlaps {
			n.scheduleOperations(s.supervisor)
		}
	}
}

func (n *node) scheduleStandbyStep() {
	if n.standby != nil {
		n.w.after(standby.StepInterval, n.whileRunning(func() {
			n.scheduleStandbyStep()
			n.stepStandby()
		}))
	}
}

// stepStandby probes the mount, and does what the decision says.
func (n *node) stepStandby() {
	w, s := n.w, n.standby
	health := w.mount.health(n)
	if s.restarts == nil { // a turn has no time limit
		s.truth.probed(n, health)
	}
	wasCutOff := s.cutOff
	if s.cutOff = !n.hasQuorum(); s.cutOff && wasCutOff {
		s.missed = len(w.log)
	}
	var action standby.Action
	in := standby.Input{Now: w.now, Health: health, Active: s.active, Complete: s.local.Filled}
	s.decision, action = s.decision.Next(w.opt.Standby, in)
	switch {
	case s.restarts != nil:
		n.request(request{operation.Copy, standby.StepInterval / 2, n.tendPlaces})
		if n.alive {
			n.stepTurn()
		}
	case action == standby.Switch:
		s.truth.switches(n)
		n.requestMove(relocate.Options{Immediate: true}, 0, n.switchToCopy)
	case action == standby.Return:
		s.truth.returnsByItself(n)
		n.requestReturn(func() { s.truth.returns++ })
	default:
		n.request(request{operation.Copy, standby.StepInterval / 2, n.tendPlaces})
	}
}

// tendPlaces updates the copy, or reads the mount that the tree has left.
func (n *node) tendPlaces() {
	switch s, m := n.standby, n.w.mount; {
	case !s.active:
		n.keepCopy()
	case !m.health(n).Answers() || !s.mount.Unread || !n.reader.read:
	case m.usedBesides(n):
		s.mount.Unread = false // the other nodes propose what is there
	default:
		n.readFormer(s.mount)
	}
}

func (n *node) requestReturn(begins func()) {
	n.requestMove(relocate.Options{Back: true}, standby.StepInterval, func() {
		if n.w.mount.health(n).Answers() {
			n.goBack(begins)
		}
	})
}

// returnByCommand lets the operators of some nodes run `gatesync move --back` after the faults have ended.
// The gateways write meanwhile.
func (w *world) returnByCommand() {
	for _, n := range w.nodes {
		if n.standby != nil && !w.opt.turns && w.chance(0.7) {
			w.after(w.some(40*time.Second), func() {
				if !n.standby.active {
					return
				}
				for range 3 {
					w.after(w.some(100*time.Millisecond), n.gatewayActs)
				}
				w.after(50*time.Millisecond, func() {
					if n.standby.active {
						n.requestReturn(func() {})
					}
				})
			})
		}
	}
}

// hasUsed reports whether d is, or has been, the disk of the node's tree.
func (n *node) hasUsed(d *disk) bool {
	return d == n.disk || n.standby != nil && (d == n.standby.local.disk || d == n.standby.mount.disk)
}

// finishedElsewhere records that a gateway has closed a file in a directory that its tree has left.
func (n *node) finishedElsewhere(d *disk, i *inode) {
	p, there := d.pathOf(i)
	if !there {
		n.w.ledger.excuse(i, overwrittenByGateway)
		return
	}
	n.w.trace("node %d gateway closes %q in the directory that the tree has left", n.index, p)
	i.edit = true
	from := n.standby.local
	if d != from.disk {
		from = n.standby.mount
	}
	note(from.by, p, entryKeyOf(i.entry()))
	note(from.lately, p, entryKeyOf(i.entry()))
}
