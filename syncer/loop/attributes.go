package loop

import "github.com/gatesync/gatesync/manifest"

// compareAttributes refines the verdict on a path whose disk and log differ at most in accounts, mask and touches.
// Such a difference is never a conflict. On a mount only the node that has seen the event proposes it, because
// the other nodes cannot tell it from a step of the steward.
func (l *Loop) compareAttributes(w *work, f *pathFacts, verdict manifest.Verdict) manifest.Verdict {
	a, d, c := f.ancestor.Entry, f.disk, f.committed.Entry
	if verdict != manifest.Nothing && verdict != manifest.Agree || d.Target == c.Target && d.Touches == c.Touches && d.ACLMask == c.ACLMask {
		return verdict
	}
	if !a.SameContent(c) {
		c.Touches = 0 // the file is new to the gateway anyway
	}
	edited := !a.Satisfies(d) && !c.Satisfies(d) && (a.Satisfies(c) || w.own(f.ancestor, f.committed))
	witnessed := w.evidence.here || !l.location.sharedAt(w.path) && l.root.phase == member
	switch {
	case edited && witnessed && f.pathEdits == manifest.EditsOffered && f.ruling != Restore:
		return manifest.Offer
	case d.Satisfies(c), l.location.sharedAt(w.path) && (edited || !l.location.steward(w.path)):
		return verdict
	case edited && (d.HasAccountsOf(c) || f.pathEdits.Of(manifest.Offer) == manifest.Stand):
		return verdict
	}
	return manifest.Materialize
}
