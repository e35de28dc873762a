package loop

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// rule carries out an operator's decision about held paths. While the root is lost, a
// decision about all paths is also one about the next root (rootFound).
func (l *Loop) rule(ev Ruling) {
	if l.root.lost() && len(ev.Paths) == 0 && !ev.OnlyDeletions {
		l.root.ruleNext(ev.Verb)
	}
	ruled := slices.DeleteFunc(l.ruledPaths(ev), func(p manifest.Path) bool { return ev.Verb == Restore && l.approvalStands(p) })
	for _, p := range ruled {
		if l.notes.at(p).holdsDeletion() {
			l.deletions.holds.ruled(p, ev.OnlyDeletions, l.now)
		}
		l.rulePath(p, ev.Verb)
	}
	if ev.Verb == Restore && len(ruled) > 0 && !ev.OnlyDeletions {
		l.holdRest()
	}
	if ev.Verb != Restore {
		l.firstImport.resume()
	}
	if ev.Verb == Approve { // one approval makes one revision
		l.declare(ruled)
	}
	if ev.Verb == Retry {
		for w := range l.works.each {
			if w.trouble.tries > 0 && (w.state == lookDue || w.state == waiting) {
				w.trouble.tries = 0
				l.lookNow(w)
			}
		}
	}
	l.emit(Ruled{ID: ev.ID, Paths: len(ruled)})
}

// approvalStands reports whether an approved change has been proposed. The log may commit it whatever this node does next.
func (l *Loop) approvalStands(p manifest.Path) bool {
	w := l.works.get(p)
	return l.rulings[p] == Approve && w != nil && (w.state == proposed || w.proposal.failed)
}

// OpenRulings counts those of some paths about which an operator's decision is not carried out yet, and returns the first.
func (l *Loop) OpenRulings(paths []manifest.Path) (count int, first Trouble) {
	for _, p := range paths {
		w := l.works.get(p)
		if l.rulings[p] == 0 || w == nil {
			continue
		}

		if count == 0 {
			first = Trouble{p, cmp.Or(w.trouble.why, l.waitOf(w).String())}
		}
		count++
	}
	return count, first
}

// ruledPaths lists the held paths on which a decision has an effect, in path order.
// An approved path needs the held directories above it.
func (l *Loop) ruledPaths(ev Ruling) []manifest.Path {
	out := pathSet{}
	if ev.OnlyDeletions {
		for _, p := range ev.Paths {
			n := l.notes.at(p)
			givesUpLeftover := ev.Verb == Restore && n.Guard == GuardJoiner
			if (n.needsNoOperator() || givesUpLeftover) && l.rulings[p] == 0 && !l.root.lost() {
				out.add(p)
			}
		}
		return out.sorted()
	}
	scope := setOf(ev.Paths)
	for p := range l.drafts.open {
		if ev.Verb == Restore && named(scope, p) {
			out.add(p)
		}
	}
	for _, p := range l.deletionsOnTrial() {
		if ev.Verb != Retry && len(scope) > 0 && named(scope, p) {
			out.add(p)
		}
	}
	for p, n := range l.notes.byPath {
		if p == "" || !named(scope, p) || !l.rulingApplies(p, n, ev.Verb) || ev.Verb == Restore && l.staysHidden(scope, p) {
			continue
		}
		out.add(p)
		for dir := p.Dir(); ev.Verb == Approve && dir != ""; dir = dir.Dir() {
			if l.notes.at(dir).Entry.IsDir() {
				out.add(dir)
			}
		}
	}
	return out.sorted()
}

// needsNoOperator reports whether a node may end a hold by itself, for example because most nodes have the same one.
func (n Note) needsNoOperator() bool {
	return n.Guard == GuardRestored || n.IsHeldDeletion() && !n.leftByRestore()
}

// staysHidden reports whether a path is below a cover that a decision to restore does not move
// out of the way.
func (l *Loop) staysHidden(scope pathSet, p manifest.Path) bool {
	cover, covered := l.notes.covers.nearestAbove(p)
	return covered && l.rulings[cover] == 0 && !(named(scope, cover) && l.rulingApplies(cover, l.notes.at(cover), Restore))
}

// named reports whether p is one of paths or lies below one. No paths: all are.
func named(paths pathSet, p manifest.Path) bool {
	return len(paths) == 0 || manifest.AtOrUnderAny(p, paths)
}

// rulingApplies reports whether a decision has an effect on the path of a note.
func (l *Loop) rulingApplies(p manifest.Path, n Note, verb Verb) bool {
	switch {
	case n.IsRetiring(): // nothing is held, and without its note the file would be offered as a new one
		return false
	case n.Guard.IsUnread():
		return verb == Approve
	case n.Guard == GuardRestored:
		return verb != Retry
	case verb == Retry:
		// The others must be approved or restored.
		return n.Guard != GuardMassDelete && n.Guard != GuardHidden && !n.leftByRestore() && !n.Guard.OfVersion() &&
			(!n.Guard.needsOperator() || n.Guard.IsEdit() && l.cfg.Edits == manifest.EditsRepaired)
	case n.Guard == GuardUnlinked, n.Guard == GuardUnpacked:
		return false
	case n.Guard == GuardUnfit:
		committed := !l.view.Manifest.Entry(p).Absent()
		return committed && (verb == Approve || n.Entry.Kind == manifest.Symlink && n.Reason.Cause != repair.ToOtherTree)
	}
	return true
}

func (l *Loop) rulePath(p manifest.Path, verb Verb) {
	switch {
	case l.notes.at(p).Guard.IsUnread():
		l.forgetUnread(p)
		return
	case verb == Retry && l.notes.at(p).Guard == GuardRejected:
		l.rulings[p] = Restore // so that the gateway sees the refused version again
	case verb == Retry:
		l.forget(p)
		delete(l.repairs.paths, p)
	default:
		l.rulings[p] = verb
	}
	w := l.works.ensure(p)
	l.unconfirmed.ruled.add(p)
	if w.state != proposed && w.state != applying && w.state != looking {
		l.lookNow(w)
	}
}
