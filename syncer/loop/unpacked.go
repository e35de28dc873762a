package loop

import (
	"strings"

	"github.com/gatesync/gatesync/manifest"
)

// An application can change from a WAR to a folder. Each gateway removes the folder that it has unpacked at its own next poll,
// so the cluster's files may arrive while that folder is still there. They wait for it to go.
// Otherwise the gateway would remove them with it, and the node would propose that deletion.

// leaveUnpacked keeps the log out of a folder that the gateway fills from a WAR elsewhere, and reports whether w lies in one.
// The gateway will not remove that folder, so a committed entry that the disk lacks is held instead of waiting.
func (l *Loop) leaveUnpacked(w *work, s sides) bool {
	if !w.seen() || !w.obs.InOtherWAR {
		return false
	}

	l.steps.unpacked.drop(w.path.Top())
	if !s.ancestor.Entry.Absent() {
		l.agree(w, Ancestor{}, false)
	}
	hasContent := s.disk.Kind == s.committed.Entry.Kind && s.disk.Digest == s.committed.Entry.Digest
	if s.committed.Entry.Absent() || hasContent {
		l.forget(w.path)
		l.finish(w)
		return true
	}

	const whyNotWritten = "the gateway's settings make it unpack a WAR into this folder here: " +
		"remove the folder from the cluster with `gatesync publish --remove`, ignore it, or change those settings"
	l.holdBack(w, GuardUnpacked, whyNotWritten, manifest.Entry{})
	return true
}

// mayMeetUnpacked reports whether an entry of the log lies in a folder that the gateway may have unpacked from a WAR that is deleted.
func (l *Loop) mayMeetUnpacked(p manifest.Path, e manifest.Entry) bool {
	if !ignores(l.cfg.Ignore.Unpacked(func(manifest.Path) bool { return true }), p, e) {
		return false
	}

	war := manifest.UnpackedSigns(p.Top())[0]
	_, isHeld := l.notes.get(war)
	return l.view.Manifest.Entry(war).Absent() && !isHeld && !l.cfg.Ignore.Match(war, false)
}

// awaitsUnpacked reports whether a new entry of the log waits for such a folder to go, or for the look that shows whether it is there.
func (l *Loop) awaitsUnpacked(w *work, s sides) bool {
	folder := w.path.Top()
	isNew := s.ancestor.Revision != s.committed.Revision && !w.own(s.ancestor, s.committed) || l.steps.unpacked.has(folder)
	switch {
	case !isNew || !l.mayMeetUnpacked(w.path, s.committed.Entry):
		return false
	case !w.seen():
		l.lookNow(w)
		return true
	case !w.obs.Ignored:
		l.steps.unpacked.drop(folder)
		return false
	}

	l.awaitFolder(folder, w.path)
	if !s.ancestor.Entry.Absent() {
		l.agree(w, Ancestor{}, false)
	}
	w.obs = &unseen
	w.trouble.why = "waits until the gateway has removed the folder that it has unpacked from a WAR; " +
		"if it does not look for changes, stop it and delete that folder"
	l.wait(w)
	return true
}

// awaitFolder makes the other entries of a folder wait too. The log may have some from a time before the WAR, which the disk has lost.
func (l *Loop) awaitFolder(folder, waiting manifest.Path) {
	if l.steps.unpacked.has(folder) {
		return
	}

	l.steps.unpacked.add(folder)
	hintOther := func(p manifest.Path, _ Ancestor) bool {
		if p != waiting {
			l.hint(p)
		}
		return true
	}
	hintOther(folder, Ancestor{})
	l.anc.Under(folder, hintOther)
}

// isAwaitedWAR reports whether files wait for the removal of a WAR. So that must not wait for them.
func (q *stepQueue) isAwaitedWAR(p manifest.Path) bool {
	folder, isWAR := strings.CutSuffix(string(p), ".war")
	return isWAR && q.unpacked.has(manifest.Path(folder))
}

// awaitsCode reports whether the web.xml of a folder waits for the folder's other files, because Tomcat reloads the application for it.
// It does not wait for a file that itself waits for other steps.
func (l *Loop) awaitsCode(w *work, s sides) bool {
	folder := w.path.Top()
	if w.path != folder.Join("WEB-INF/web.xml") || w.news.pending == 0 || !l.mayMeetUnpacked(w.path, s.committed.Entry) {
		return false
	}

	if l.steps.folders.of(w.path) != nil { // all files of a new folder come together
		return false
	}

	isComing := func(other *work) bool {
		isQueued := other.state == waiting || other.state == staged && !l.steps.big.has(other.path)
		isDue := other != w && other.news.pending != 0 && other.news.pending <= s.committed.Revision
		return isDue && !isQueued && !other.stuck() && l.view.Manifest.Entry(other.path).Kind == manifest.File
	}
	if !l.works.anyUnder(folder, isComing) {
		return false
	}
	l.wait(w)
	return true
}
