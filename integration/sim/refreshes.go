package sim

import (
	"strings"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file models a file that a job on each machine renews for itself (loop.Config.Refreshed).

const refreshedFile manifest.Path = "answer.ocsp"

func refreshOptions(seed uint64) Options {
	o := DefaultOptions(seed)
	o.refreshes = 2 + int(seed%4)
	return o
}

// refreshEverywhere lets the jobs of all machines run at the same moment.
func (w *world) refreshEverywhere() {
	for _, n := range w.nodes {
		if !n.stopped && !n.gone {
			n.replace(refreshedFile, w.text())
		}
	}
}

// givesWayToRefresh reports whether a step replaces this machine's answer by that of another one.
func givesWayToRefresh(s loop.Step) bool { return s.Path == refreshedFile && s.Op == loop.PutFile }

// checkNoRefreshConflicts checks that two answers make no conflict.
func (n *node) checkNoRefreshConflicts(s loop.Step) {
	if givesWayToRefresh(s) && strings.HasSuffix(s.Aside.Why.Detail, "another node's change was committed first") {
		n.w.fail("node %d saves its answer in %q as a conflict", n.index, s.Path)
	}
}
