package loop

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// Explanation is what a Loop knows about one path.
type Explanation struct {
	Settling  bool // the tree was not compared yet since the start, or its root is lost
	RootLost  string
	Ancestor  Ancestor      // on which disk and log agreed last
	Committed manifest.Node // as this node knows it
	Note      Note          // why a guard holds the path; zero: none does
	// Above is the nearest directory above the path that a guard holds, with its note.
	Above     manifest.Path
	AboveNote Note
	// Unread is the directory above the path that cannot be listed.
	Unread Trouble

	Working bool      // the path is worked on
	Why     string    // the last attempt did not succeed
	Waits   string    // why a local change is not proposed yet
	Failing string    // the committed version cannot be fetched or written
	Unsent  bool      // a local edit could not be committed
	Since   time.Time // when the first of these attempts failed
}

// Explain returns what is known about a path.
func (l *Loop) Explain(p manifest.Path) Explanation {
	e := Explanation{Settling: !l.mayAct(), RootLost: l.root.lostWhy, Note: l.notes.current(p, l.view.Manifest, l.deletions.holds.passed)}
	e.Ancestor, _ = l.anc.Get(p)
	e.Committed, _ = l.view.Manifest.Get(p)
	for dir := p.Dir(); dir != "" && e.Above == ""; dir = dir.Dir() {
		if _, held := l.notes.get(dir); held {
			e.Above, e.AboveNote = dir, l.notes.current(dir, l.view.Manifest, l.deletions.holds.passed)
		}
	}
	for _, t := range l.root.unread {
		if p.Under(t.Path) {
			e.Unread = t
		}
	}
	e.Working = l.works.has(p)
	if w := l.works.get(p); w != nil {
		e.Why, e.Failing, e.Unsent, e.Since = w.trouble.why, w.trouble.failing, w.proposal.failed, l.firstFailure[p]
		if l.steps.kept.has(p) {
			e.Why = whyKept
		}
		if w.state == staged && l.steps.changing.of(w) != nil {
			e.Why = whyAwaitsChange
		}
		if w.state == staged && l.steps.folders.keepsBack(p) {
			e.Why = whyAwaitsFolder
		}
		own := l.waitOf(w)
		e.Waits = own.String()
		awaitsRest := own.cause == byTemporaryName && w.delayed() && !l.drafts.open.has(p)
		if awaitsRest || own.cause == byInquiry { // `why` calls these busy
			e.Why = e.Waits
		}
	}
	return e
}

// FirstWait returns the first path that an operator waits for and that is not proposed yet, with the cause. It is zero if there is none.
func (l *Loop) FirstWait() Trouble {
	for w := range l.works.each {
		if own := l.waitOf(w); own.applies() && !w.delayed() {
			return Trouble{w.path, own.String()}
		}
	}
	return Trouble{}
}
