package loop

import (
	"github.com/gatesync/gatesync/manifest"
)

// This file is about symbolic links. Releases and certificates are switched by a link, so
// a link comes after what it leads to, and what it led to before goes after that. Big
// files take longer than the small changes beside them, so the wait may be long.

// leads reports whether a link at p leads to a path for which unfinished is true, or to a
// directory above one.
func (l *Loop) leads(p manifest.Path, target string, unfinished func(*work) bool) (found bool) {
	to := manifest.LeadsTo(p, target)
	if to == "" || to == p || p.Under(to) || to.Under(p) {
		return false
	}
	if w := l.works.get(to); w != nil && unfinished(w) {
		return true
	}
	l.works.under(to, func(w *work) bool { found = unfinished(w); return !found })
	return found
}

// unproposed reports whether a file is on its way to the log, and is not in b.
func (l *Loop) unproposed(w *work, b *batch) bool {
	if b.in.has(w.path) || w.stuck() || w.obs.Entry.Kind == manifest.Symlink {
		return false
	}
	switch w.state {
	case lookDue, looking:
		return true
	case proposed:
		return !w.proposal.answered
	}
	return l.queue.has(w.path) || l.bigQueue.has(w.path)
}

// unplaced reports whether a committed file is on its way to the disk, and is not among
// the steps that can be applied now.
func (l *Loop) unplaced(w *work) bool {
	return w.news.pending != 0 && !w.stuck() && !w.trouble.noRoom && !l.toApply.has(w.path) && l.view.Manifest.Entry(w.path).Kind == manifest.File
}

// stageLater moves the staged steps that need wait no longer to toApply, and takes back
// from there what must stay until then.
func (l *Loop) stageLater() {
	if len(l.later) == 0 {
		return
	}
	ledTo := pathSet{} // by links that are to be replaced
	waits := func(p manifest.Path) bool {
		w := l.works.get(p)
		if w.step.Op == PutSymlink {
			return l.leads(p, w.step.New.Entry.Target, l.unplaced)
		}
		return l.comesAnew(w) || manifest.AtOrUnderAny(p, ledTo)
	}
	for _, links := range []bool{true, false} {
		for _, p := range l.later.sorted() {
			w := l.works.get(p)
			if links != (w.step.Op == PutSymlink) {
				continue
			}
			if !waits(p) {
				l.later.drop(p)
				l.toApply.add(p)
			} else if old := w.step.Expect.Entry; links && old.Kind == manifest.Symlink {
				ledTo.add(manifest.LeadsTo(p, old.Target))
			}
		}
	}
	if len(ledTo) == 0 {
		return
	}
	for p := range l.toApply {
		if l.works.get(p).step.Op == Remove && manifest.AtOrUnderAny(p, ledTo) {
			l.toApply.drop(p)
			l.later.add(p)
		}
	}
}

func (l *Loop) removesBigFile(w *work) bool {
	old := w.step.Expect.Entry
	return w.step.Op == Remove && old.Kind == manifest.File && old.Size >= l.cfg.BigFile
}

// comesAnew reports whether the content that w removes is still to come under another
// name. Small files come with the removal, and big ones take their time.
func (l *Loop) comesAnew(w *work) bool {
	if !l.removesBigFile(w) {
		return false
	}
	for p := range l.bigComing {
		to := l.works.get(p)
		if to == nil || !l.unplaced(to) {
			l.bigComing.drop(p)
		} else if l.view.Manifest.Entry(p).SameContent(w.step.Expect.Entry) {
			return true
		}
	}
	return false
}
