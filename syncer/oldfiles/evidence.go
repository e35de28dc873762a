package oldfiles

import (
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// pathChange is what one revision has done to the content of a path.
type pathChange struct {
	revision      manifest.Revision
	time          int64
	before, after manifest.Entry
	missingSince  int64
	editor        string // the node that has found the change in its tree; "" for a command
	isFromHere    bool
}

// trace is a finding with the changes that it undoes, the newest first.
type trace struct {
	Finding
	path   manifest.Path
	undone []pathChange
}

// hasCopiedTime reports whether a program has set the time of the file, as `rsync -a` and `tar` do.
func (t trace) hasCopiedTime() bool { return time.Duration(t.Changed-t.Modified).Abs() >= time.Second }

// hasOldTime reports whether a path that undoes a change has a time from before that. For a missing file, that is its folder's.
// A file that was written here may still look old, because a placed file can get a time that is a little ahead.
func (t trace) hasOldTime() bool {
	if t.Is.Absent() || t.Modified == 0 {
		return t.Older()
	}
	undoneAt := t.undone[0].time
	wasWrittenHere := !t.hasCopiedTime() && t.Changed >= max(t.Placed, undoneAt)
	return (t.Older() || t.Modified <= undoneAt) && !wasWrittenHere
}

// evidence has the findings by what the history says about them.
type evidence struct {
	Facts
	changes map[manifest.Path][]pathChange // the newest first
	// keptSince has for each folder with unchanged files the first revision that had the content of all these.
	keptSince map[manifest.Path]manifest.Revision

	rewritten []trace // they still have their content
	returned  []trace // they have an earlier content of their path
	unknown   []trace // the history lacks their content at their path
	missing   []trace
	undoing   []trace // the returned ones, and the missing ones without which their folder is in an earlier state

	left, arrived map[manifest.Digest]bool // the content of the missing files, and of those that differ
}

func collect(f Facts) evidence {
	e := evidence{Facts: f, changes: changesIn(f.History, f.Self), left: map[manifest.Digest]bool{}, arrived: map[manifest.Digest]bool{}}
	for _, p := range slices.Sorted(maps.Keys(f.Findings)) {
		t := trace{f.Findings[p], p, e.undoneBy(p, f.Findings[p].Is)}
		switch {
		case t.Rewritten():
			e.rewritten = append(e.rewritten, t)
		case t.Is.Absent():
			e.missing = append(e.missing, t)
			e.left[t.Was.Digest] = true
		case len(t.undone) > 0:
			e.returned = append(e.returned, t)
			e.arrived[t.Is.Digest] = true
		default:
			e.unknown = append(e.unknown, t)
			e.arrived[t.Is.Digest] = true
		}
	}

	e.keptSince = map[manifest.Path]manifest.Revision{}
	for _, p := range slices.Concat(f.Untouched, pathsOf(e.rewritten)) {
		for _, folder := range foldersOf(p) {
			e.keptSince[folder] = max(e.keptSince[folder], e.firstHad(p))
		}
	}
	e.undoing = slices.Concat(e.returned, lists.Filter(e.missing, e.undoesCreation))
	return e
}

func changesIn(history []manifest.Commit, self string) map[manifest.Path][]pathChange {
	changes := map[manifest.Path][]pathChange{}
	for _, commit := range slices.Backward(history) {
		change := pathChange{revision: commit.Revision, time: commit.Time, isFromHere: commit.IsEditOf(self)}
		if commit.Origin.Kind != manifest.FromAPI {
			change.editor = commit.ID.Node
		}

		for _, c := range commit.Changes {
			if commit.Origin != manifest.UntrackOrigin() && !sameContent(c.Old.Entry, c.New) { // otherwise the disks have kept the file
				change.before, change.after, change.missingSince = c.Old.Entry, c.New, c.MissingSince
				changes[c.Path] = append(changes[c.Path], change)
			}
		}
	}
	return changes
}

// undoneBy returns the changes since a path last had an entry. It returns none if it never had.
func (e evidence) undoneBy(p manifest.Path, is manifest.Entry) []pathChange {
	last := slices.IndexFunc(e.changes[p], func(c pathChange) bool { return sameContent(c.before, is) })
	return e.changes[p][:last+1]
}

// created returns the revision that has last created a path, or 0 if that is no longer kept.
func (e evidence) created(p manifest.Path) manifest.Revision {
	creation, _ := lists.Find(e.changes[p], func(c pathChange) bool { return !c.before.IsLeaf() })
	return creation.revision
}

// firstHad returns the first revision at which a path had its last content, or 0 if that is no longer kept.
func (e evidence) firstHad(p manifest.Path) manifest.Revision {
	for _, c := range slices.Backward(e.changes[p]) {
		if last := e.changes[p][0].after; sameContent(c.before, last) {
			break
		} else if sameContent(c.after, last) {
			return c.revision
		}
	}
	return 0
}

// undoesCreation reports whether a missing file is newer than all that its folder has kept. Every file was absent once.
func (e evidence) undoesCreation(t trace) bool {
	folder, _ := lists.Find(foldersOf(t.path), func(f manifest.Path) bool { _, hasKept := e.keptSince[f]; return hasKept })
	isMoved := e.arrived[t.Was.Digest] && !t.Older()
	return e.keptSince[folder] < e.created(t.path) && !isMoved
}

// firstUndone returns the oldest revision that the findings undo. There must be one.
func (e evidence) firstUndone() manifest.Revision {
	return slices.Min(lists.Map(e.undoing, func(t trace) manifest.Revision { return t.undone[len(t.undone)-1].revision }))
}

// isEarlierState reports whether the whole tree is as it once was, apart from new content.
func (e evidence) isEarlierState() bool {
	return len(e.undoing) > 0 && e.keptSince[""] < e.firstUndone()
}

// isEmptied reports whether no file is left, which is the deletion guard's case.
func (e evidence) isEmptied() bool { return len(e.Untouched) == 0 && len(e.missing) == len(e.Findings) }

// keptTimes counts the rewritten files that have not got a newer time.
func (e evidence) keptTimes() int {
	return lists.Count(e.rewritten, func(t trace) bool { return t.Modified <= t.WasModified })
}

// mayBeForgotten reports whether unknown content may be from a backup that is older than the kept history.
func (e evidence) mayBeForgotten() func(trace) bool {
	lacksCreation := func(p manifest.Path) bool { return e.created(p) == 0 }
	hadFile := func(t trace) bool { return t.Was.IsLeaf() && lacksCreation(t.path) }
	isCut := slices.ContainsFunc(e.Untouched, lacksCreation) || slices.ContainsFunc(slices.Concat(e.rewritten, e.unknown), hadFile)

	return func(t trace) bool {
		return isCut && lacksCreation(t.path) && (len(e.History) == 0 || t.Modified < e.History[0].Time)
	}
}

// undoSeveral reports whether some traces undo several revisions.
// A creation, an update and a deletion count as several too, because a busy node commits them together.
func undoSeveral(traces []trace) bool {
	revisions, kinds := map[manifest.Revision]bool{}, map[[2]bool]bool{}
	for _, t := range traces {
		kinds[[2]bool{t.Was.Absent(), t.Is.Absent()}] = true
		for _, c := range t.undone {
			revisions[c.revision] = true
		}
	}

	const allKinds = 3
	return len(traces) > 1 && (len(revisions) > 1 || len(kinds) == allKinds)
}

func pathsOf(traces []trace) []manifest.Path {
	return lists.Map(traces, func(t trace) manifest.Path { return t.path })
}

// foldersOf returns the folders above a path, from the nearest to the root.
func foldersOf(p manifest.Path) []manifest.Path {
	if p == "" {
		return nil
	}
	return append([]manifest.Path{p.Dir()}, foldersOf(p.Dir())...)
}

func sameContent(a, b manifest.Entry) bool {
	if !a.IsLeaf() || !b.IsLeaf() {
		return a.IsLeaf() == b.IsLeaf()
	}
	return a.SameContent(b)
}
