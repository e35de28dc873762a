package loop

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/kinds/bypath"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/oldfiles"
	"github.com/gatesync/gatesync/syncer/repair"
)

// This file keeps old files from spreading (syncer/DESIGN.md, under "Old files are no edits").

const whyRestored = "the tree was restored to an earlier state: `gatesync resync` brings the current files back"

// whyHeldAs returns the reason of the notes for a provenance that holds files.
func whyHeldAs(provenance oldfiles.Provenance) repair.Reason {
	if provenance == oldfiles.Doubtful {
		const advice = "`gatesync approve` sends it, and `gatesync resync --cluster-wins` discards it"
		return repair.Reason{Cause: repair.Doubtful, Text: advice}
	}
	return repair.Plain(whyRestored)
}

// judgedEntry is the provenance that an inquiry has found for what a path had then.
type judgedEntry struct {
	provenance oldfiles.Provenance
	entry      manifest.Entry
}

// provenanceOf returns what an inquiry has said about an entry, and reports whether one has.
func (l *Loop) provenanceOf(p manifest.Path, is manifest.Entry) (oldfiles.Provenance, bool) {
	judged, known := l.judged[p]
	return judged.provenance, known && judged.entry.Same(is)
}

// endInquiry gives each finding its provenance, and lets the edits go on.
func (l *Loop) endInquiry(v oldfiles.Verdict) {
	q, provenance := l.inquiry, v.Provenance
	edits := q.editsBeside(v)
	l.inquiry = inquiry{}
	mayContinue := q.phase == gatewayStopped || q.phase == gatewayRunning && !q.urgent
	if mayContinue && v.Awaits.IsRestore() && !provenance.Holds() {
		l.previous = q
	}

	judge := func(p manifest.Path, is manifest.Entry) {
		if provenance.Holds() && !edits.has(p) && l.notes.at(p).IsHeldDeletion() {
			l.hint(p)
		}
		if !l.works.has(p) {
			return
		}
		if edits.has(p) {
			l.judged[p] = judgedEntry{oldfiles.Edited, is}
			return
		}
		l.judged[p] = judgedEntry{provenance, is}
		// The hold is saved at once, because after a crash the rest alone might look like edits.
		committed, _ := l.view.Manifest.Get(p)
		if provenance.Holds() && l.rulings[p] == 0 && !l.notes.covers.has(p) && !is.Same(committed.Entry) {
			l.note(p, Note{Guard: GuardRestored, Reason: whyHeldAs(provenance), Entry: is, Base: committed.Revision})
		}
	}

	for _, p := range slices.Sorted(maps.Keys(q.findings)) {
		found := q.findings[p]
		// A new edit after the start of the daemon is no part of what it has found.
		w := l.works.get(p)
		editedSince := q.phase == daemonStarted && w != nil && w.evidence.here && !l.looksOld(w, found)
		if !editedSince {
			judge(p, found.Is)
		}
	}
	for _, p := range q.dirs.sorted() {
		// An empty directory has no time that could show a backup, so it goes with the new folder around it.
		if l.view.Manifest.Entry(p).Absent() && edits.has(l.topOfNew(p)) {
			edits.add(p)
		}
		if w := l.works.get(p); w != nil && w.obs.Result != 0 {
			judge(p, w.obs.Entry)
		}
	}

	l.wakeAfterInquiry()
}

// wakeAfterInquiry decides again about the edits that no longer wait for the inquiry.
func (l *Loop) wakeAfterInquiry() {
	for w := range l.works.each {
		if w.waits().cause == byInquiry && !l.awaitsInquiry(w) {
			l.ready.add(w.path)
		}
	}
}

// editsBeside returns the findings to which a verdict does not apply, and the directories that only they need.
func (q *inquiry) editsBeside(v oldfiles.Verdict) pathSet {
	edits := pathSet{}
	for file, found := range q.findings {
		for p := file; p != "" && !v.Paths[file] && !found.Rewritten(); p = p.Dir() {
			edits.add(p)
		}
	}
	for file := range v.Paths {
		for p := file; p != "" && v.Provenance.Holds(); p = p.Dir() {
			edits.drop(p)
		}
	}
	return edits
}

// mayBeRestored delays a difference until the inquiry has judged it. It sets no timer, because
// repeated looks at the waiting paths would starve those for which the inquiry waits.
func mayBeRestored(f waitFacts) (wait, bool) {
	w := f.w
	if !f.awaitsInquiry(w) || f.rulings[w.path] != 0 || f.isLeftToMount(w.path) {
		return wait{}, false
	}
	_, judged := f.provenanceOf(w.path, f.sides(w).disk)
	return wait{}, !judged
}

// isStockFile reports whether an inquiry has found that a file came with the product.
func (l *Loop) isStockFile(w *work, f *pathFacts) bool {
	provenance, judged := l.provenanceOf(w.path, f.disk)
	return judged && provenance == oldfiles.Installed && !f.disk.Absent() && f.ruling == 0 && !f.sharedDisk
}

// awaitsInquiry reports whether an edit waits for the inquiry.
// New content with a new time is no part of a backup, nor of an archive with old times.
func (l *Loop) awaitsInquiry(w *work) bool {
	q := &l.inquiry
	awaits := func(s oldfiles.Sequel) bool { return q.verdict != nil && q.verdict.Awaits == s }
	awaitsArchive := awaits(oldfiles.RestOfArchive) && q.older > 0 || awaits(oldfiles.RestOfCopy)
	awaitsRest := awaitsArchive || awaits(oldfiles.RestOfRestore) && q.phase == gatewayRunning
	if found, known := q.findings[w.path]; known && awaitsRest {
		return l.looksOld(w, found)
	}
	return q.phase != noInquiry
}

// keepStockFile treats a file from the rest of an archive as if it had been there when the root was filled.
func (l *Loop) keepStockFile(w *work, f *pathFacts) {
	if l.cfg.OtherVersion != nil {
		f.otherVersion = l.cfg.OtherVersion(w.path, f.disk)
	}

	switch {
	case isOfOtherVersion(*f):
		l.note(w.path, versionNote(*f))
		l.finish(w)
	case f.committed.Entry.Absent() && !l.former(w, f.disk):
		l.holdBack(w, GuardJoiner, whyJoiner, f.disk)
	default:
		l.follow(w, f.sides, repair.SavedAtJoin.Reason())
	}
}

// isStillRestored reports whether a path has not been edited since a restore. A directory goes on when a new file in it does.
func isStillRestored(f pathFacts) bool {
	return f.note.Guard == GuardRestored && f.note.Entry.Same(f.disk) && !f.dirToPropose
}

// oldFiles returns Status.Old.
func (l *Loop) oldFiles() int {
	count := l.harmfulOldFiles()
	if l.inquiry.phase == daemonStarted && l.mayAct() && !l.root.paused { // nothing is looked at until a deployment ends
		count += len(l.inquiry.unlooked)
	}
	if l.inquiry.phase == gatewayStopped {
		count += l.inquiry.older
	}
	return count
}

// harmfulOldFiles counts the held old files for which clients are better off with another gateway.
// A doubtful one may be an operator's repair, so it counts only if its folder has fewer services than the cluster's.
func (l *Loop) harmfulOldFiles() (count int) {
	lacking := map[manifest.Path]int{}
	for _, p := range l.noteSum().byGuard[GuardRestored] {
		note, committed := l.notes.at(p), l.view.Manifest.Entry(p)
		_, isService := bypath.Artifact(string(p))
		switch {
		case note.Reason.Cause != repair.Doubtful:
			count++
		case isService && note.Entry.Absent() && committed.IsLeaf():
			lacking[p.Dir()]++
		case isService && note.Entry.IsLeaf() && committed.Absent(): // it may be the earlier version of a missing one
			lacking[p.Dir()]--
		}
	}

	for _, services := range lacking {
		count += max(services, 0)
	}
	return count
}
