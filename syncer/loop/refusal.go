package loop

import (
	"fmt"

	"github.com/gatesync/gatesync/manifest"
)

// This file is about gateways that change their own artifacts. A gateway that refuses a new
// version renames it, and writes back what it still runs. That is no edit for the other nodes.

// rejects holds what the gateway beside this node has done to a version that it refuses, and
// reports whether it did.
func (l *Loop) rejects(w *work, a Ancestor, d manifest.Entry, c manifest.Node) bool {
	n := l.notes.at(w.path)
	known := n.Guard == GuardRejected && n.Base == c.Revision && n.Entry.SameContent(d) && n.Entry.Absent() == d.Absent()
	if !known {
		switch w.obs.Refusal {
		case BackedUp, Reprinted:
		case SetBack: // the author may have changed his mind
			if a.Author == l.cfg.Self {
				return false
			}
		default:
			return false
		}
	}
	why := fmt.Sprintf("the gateway here refused revision %d and runs an earlier one, which it has written back", c.Revision)
	if d.Absent() {
		why = fmt.Sprintf("the gateway here refused revision %d and has renamed it to .back", c.Revision)
	}
	l.holdBack(w, GuardRejected, why, d)
	return true
}

// lostUnlessRejected returns why the disk's content loses. It returns "" if the gateway has
// written that content, because the history has the version that it comes from.
func (l *Loop) lostUnlessRejected(w *work, d manifest.Entry, why string) string {
	if n := l.notes.at(w.path); n.Guard == GuardRejected && n.Entry.SameContent(d) {
		return ""
	}
	return l.lost(why)
}
