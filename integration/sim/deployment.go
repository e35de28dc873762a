package sim

import (
	"time"

	"github.com/gatesync/gatesync/syncer/loop"
)

// This file has the pause of the loop during `gatesync deploy`, and its oracle. The writers, commits
// and faults of the run continue meanwhile.

// pauseForDeployment pauses the loop of a local tree for some seconds.
func (n *node) pauseForDeployment() {
	if !n.alive || n.on != nil || n.paused() || n.awaitsVerdict() {
		return
	}
	n.w.trace("node %d: a deployment begins", n.index)
	n.pausedLife = n.life
	n.post(loop.Paused{})
	n.w.after(n.w.some(5*time.Second), n.whileRunning(func() {
		n.w.trace("node %d: the deployment ends", n.index)
		n.pausedLife = 0
		n.post(loop.Resumed{})
	}))
}

func (n *node) paused() bool { return n.pausedLife == n.life }

// checkPause checks that a paused loop neither reads, proposes nor writes a file.
func (n *node) checkPause(e loop.Effect) {
	switch e.(type) {
	case loop.Look, loop.Propose, loop.Apply:
		if n.paused() {
			n.w.fail("Unattended: node %d asks for %T during a deployment", n.index, e)
		}
	}
}
