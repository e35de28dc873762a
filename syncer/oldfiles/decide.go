package oldfiles

import (
	"errors"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// ErrDoubtfulDirectory means that a directory with changed files has replaced that of a tree, and nothing proves a restore.
var ErrDoubtfulDirectory = errors.New("another directory has taken its place, whose files were neither sent nor replaced. " +
	"If that is a release or a rollback, send it with `gatesync approve`. " +
	"If it is a restored backup, get the current files with `gatesync resync --cluster-wins`")

// Finding is a file or a link that is not as the node has left it.
type Finding struct {
	Was, Is manifest.Entry // one may be absent; with equal content, the file was only written again
	// Modified is the mtime of the file, or of the directory from which it is missing. WasModified is the earlier mtime of the file.
	// Placed is when the earlier file was put there. All are Unix nanoseconds, or 0 if unknown.
	Modified, WasModified, Placed int64
	// Changed is the ctime of the file, which no program can set.
	Changed int64
}

// Rewritten reports whether the path still has its content.
func (f Finding) Rewritten() bool { return sameContent(f.Was, f.Is) }

// Older reports whether the path has gone back in time. Neither an editor nor `rm` does that.
func (f Finding) Older() bool {
	switch {
	case f.Modified == 0 || f.Was.Absent():
		return false
	case f.Is.Absent():
		return f.Modified < f.Placed
	}
	return f.Modified < f.WasModified
}

// Facts is what a node knows about some changes of its tree. Times are Unix nanoseconds, or 0.
type Facts struct {
	Findings  map[manifest.Path]Finding
	Untouched []manifest.Path   // the files and links without a finding
	History   []manifest.Commit // the kept revisions that the disk had, the oldest first
	Self      string            // the id of this node

	GatewayRuns bool // the daemon has seen the files come while the gateway was not known to be stopped

	InstalledAt   int64 // when the tree of a new installation was filled whose gateway has not run since
	HasStockFiles bool  // the product's archive brings files into this tree
	HoldsRestored bool  // an earlier part of a restore is held
	Writing       bool  // a program has a temporary file open in the tree, as rsync has

	OtherTreeRestored bool  // another tree of this machine holds a restore
	CheckedOutAt      int64 // when git has last worked in this tree, if that is its work tree
}

// Provenance says where some findings have come from.
type Provenance uint8

const (
	// Edited files travel.
	Edited Provenance = iota
	// Restored files are held, and a resync replaces them. Their own old times show the restore.
	Restored
	// Doubtful files are held until a user decides, because a rollback or a release can leave the same files as a restore.
	Doubtful
	// Installed files have come with the product, and are treated like a joiner's.
	Installed
)

// Holds reports whether the files stay on their node.
func (v Provenance) Holds() bool { return v == Restored || v == Doubtful }

// Sequel is what may still follow some findings, and change the verdict.
type Sequel uint8

// The sequels.
const (
	Nothing       Sequel = iota
	RestOfRestore        // more old files, soon or in another tree
	RestOfCopy           // likewise, and a program seems to be in the middle of the tree
	RestOfArchive        // the rest of a product, before the gateway starts
)

// IsRestore reports whether further old files could change the verdict.
func (s Sequel) IsRestore() bool { return s == RestOfRestore || s == RestOfCopy }

// Verdict is the result of Decide, if no more findings follow.
type Verdict struct {
	Provenance Provenance
	Paths      map[manifest.Path]bool // that have this provenance; the other findings are edits
	Awaits     Sequel
}

const (
	// many is how many files only a program writes again, and how many changes only a program undoes.
	many = 3
	// copyPause is how far apart one run of a program may write two files.
	copyPause = 2 * time.Second
	// publishTime is how far apart the revisions of one artifact may be. WSO2 writes the files of an API up to five seconds apart.
	publishTime = 6 * time.Second
)

// Decide judges all findings together.
func Decide(f Facts) Verdict {
	e := collect(f)
	if f.GatewayRuns {
		return e.besideRunningGateway(e.verdict())
	}
	return e.verdict()
}

// verdict judges the findings as if the gateway were stopped.
func (e evidence) verdict() Verdict {
	shown := slices.Concat(e.withOldTimes(), e.copiedBack(), e.goneBackTogether())
	held := e.withRelated(shown)
	deletes := slices.ContainsFunc(held, func(t trace) bool { return t.Is.Absent() }) // no archive does
	if v, isNew := e.ofNewInstallation(); isNew && !deletes {
		return v
	}

	v := Verdict{Paths: setOf(held), Awaits: e.sequel()}
	if len(held) > 0 && e.provesRestore(v.Paths) {
		return Verdict{Provenance: Restored, Paths: v.Paths}
	}
	if len(held) > 0 {
		v.Provenance = Doubtful
	}
	return v
}

// withOldTimes returns the paths that have gone back in time.
func (e evidence) withOldTimes() []trace {
	isForgotten := e.mayBeForgotten()
	files := lists.Filter(e.returned, trace.hasOldTime)
	files = append(files, lists.Filter(e.unknown, func(t trace) bool { return t.Older() && isForgotten(t) || e.isStockFile(t) })...)

	// A build sets the times of its folders too, so these show a backup only if no new content has come with them.
	if e.isRelease(trace.hasCopiedTime) {
		return files
	}
	isUndone := setOf(e.undoing)
	return append(files, lists.Filter(e.missing, func(t trace) bool { return t.Older() && (isUndone[t.path] || len(t.undone) == 0) })...)
}

// copiedBack returns what a copy has undone that has also written unchanged files again.
// A program that only writes some of its own files again leaves most others alone, and their later updates too.
func (e evidence) copiedBack() []trace {
	isCopy := len(e.rewritten) >= many || len(e.rewritten) > 0 && len(e.Untouched) == 0
	if !isCopy || len(e.undoing) == 0 || e.isRelease(e.cameWithCopy()) {
		return nil
	}

	first := e.firstUndone()
	leftOut := lists.Filter(e.Untouched, func(p manifest.Path) bool { return e.created(p) < first })
	isUpdated := func(p manifest.Path) bool { return len(e.changes[p]) > 0 && e.changes[p][0].revision >= first }
	folders := lists.Map(e.undoing, func(t trace) manifest.Path { return t.path.Dir() })
	keepsUpdate := slices.ContainsFunc(leftOut, func(p manifest.Path) bool { return isUpdated(p) && slices.Contains(folders, p.Dir()) })
	isCopiedOver := func(folder manifest.Path) bool {
		isBelow := func(p manifest.Path) bool { return folder == "" || p.Under(folder) }
		return lists.Count(pathsOf(e.rewritten), isBelow) > lists.Count(leftOut, isBelow)
	}

	above := slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists.Map(pathsOf(e.undoing), foldersOf)...))))
	if e.keptTimes() >= many || undoSeveral(e.undoing) && !keepsUpdate || slices.ContainsFunc(above, isCopiedOver) {
		return e.undoing
	}
	return nil
}

// goneBackTogether returns all that is undone, if the machine has gone back further than a person would by hand.
// Git leaves the same files as a restore that skips the unchanged ones, but it also leaves its own trace.
func (e evidence) goneBackTogether() []trace {
	if e.OtherTreeRestored {
		return e.undoing
	}

	isByGit := func(t trace) bool {
		return time.Duration(e.CheckedOutAt-max(t.Changed, t.Modified)).Abs() < publishTime
	}
	isEdit := e.isEmptied() || e.isRelease(func(trace) bool { return true }) || slices.ContainsFunc(e.undoing, isByGit)
	if isEdit || !e.isEarlierState() || e.separateChanges() < many {
		return nil
	}
	return e.undoing
}

// separateChanges returns how many changes of different paths are undone. Files that came together and are only deleted count once.
func (e evidence) separateChanges() int {
	var gap int64
	if len(e.returned) == 0 {
		gap = int64(publishTime)
	}

	times := slices.Sorted(slices.Values(lists.Map(e.undoing, func(t trace) int64 { return t.undone[0].time })))
	return len(slices.CompactFunc(times, func(a, b int64) bool { return max(a-b, b-a) <= gap }))
}

// isRelease reports whether the new content that has come with the undone changes outweighs them. A move brings none.
func (e evidence) isRelease(cameWithThem func(trace) bool) bool {
	novel := lists.Filter(e.unknown, func(t trace) bool { return cameWithThem(t) && !e.left[t.Is.Digest] })
	if len(novel) == 0 || len(novel) < len(e.returned) {
		return false
	}

	// No backup has a file that is newer than those which it lacks.
	builtAt := slices.Max(lists.Map(novel, func(t trace) int64 { return t.Modified }))
	isLater := !slices.ContainsFunc(e.undoing, func(t trace) bool { return t.WasModified >= builtAt })
	return 2*len(novel) >= len(e.undoing) || isLater && slices.ContainsFunc(novel, trace.hasCopiedTime)
}

// cameWithCopy returns whether a file was written in the same run as the rewritten and the returned ones.
func (e evidence) cameWithCopy() func(trace) bool {
	times := lists.Map(slices.Concat(e.rewritten, e.returned), func(t trace) int64 { return t.Changed })
	from, to := slices.Min(times)-int64(copyPause), slices.Max(times)+int64(copyPause)
	return func(t trace) bool { return t.hasCopiedTime() || from <= t.Changed && t.Changed <= to }
}

// withRelated adds to the paths that show a backup those that must not travel without them.
func (e evidence) withRelated(shown []trace) []trace {
	if len(shown) == 0 {
		return nil
	}

	// Beside one path that shows a backup, each path that is older than the file which it has cost shows it too.
	predatesLoss := func(t trace) bool { return t.Older() && t.Modified < t.WasModified }
	goneBack := slices.Concat(shown, lists.Filter(slices.Concat(e.unknown, e.undoing), predatesLoss))
	isBuild := e.isRelease(trace.hasCopiedTime)
	if isWhole := len(setOf(goneBack)) > 1 || len(e.rewritten) >= many && !isBuild; isWhole {
		isOld := func(t trace) bool { return t.Older() || t.hasCopiedTime() } // a backup may have what was never committed
		return slices.Concat(shown, e.returned, e.missing, e.rewritten, lists.Filter(e.unknown, isOld))
	}

	only := shown[0]
	related := lists.Filter(e.missing, func(t trace) bool {
		isSuccessor := only.Was.Absent() && t.path.Dir() == only.path.Dir()
		return isSuccessor || t.Was.SameContent(only.Is)
	})
	if e.isEarlierState() && !isBuild {
		related = append(related, e.undoing...)
	}
	return slices.Concat(shown, related, e.rewritten)
}

// provesRestore reports whether the held paths are all findings, and have the times of a backup. Only then may a resync replace them.
func (e evidence) provesRestore(held map[manifest.Path]bool) bool {
	// A reproducible build gives all versions of a file the same time.
	lacksOldTime := func(t trace) bool {
		return t.Is.HasContent() && (!t.hasOldTime() || t.Was.HasContent() && t.Modified == t.WasModified)
	}
	hasNovel := lists.Count(e.unknown, e.mayBeForgotten()) < len(e.unknown)
	if len(held) < len(e.Findings) || hasNovel || slices.ContainsFunc(e.returned, lacksOldTime) {
		return false
	}

	backdated := lists.Filter(e.undoing, trace.hasOldTime)
	if e.keptTimes() >= many && undoSeveral(e.undoing) {
		return true
	}
	isPart := e.keptTimes() >= many || e.HoldsRestored || e.OtherTreeRestored
	return undoSeveral(backdated) || len(backdated) > 0 && isPart
}

// sequel says what may follow the findings.
func (e evidence) sequel() Sequel {
	isHalfCopied := len(e.returned) > 0 && len(e.rewritten) > 0 && len(e.Untouched) > 0
	switch {
	case e.mayBeginArchive():
		return RestOfArchive
	case len(e.undoing) > 0 && e.Writing, isHalfCopied:
		return RestOfCopy
	case len(e.undoing) > 0, len(e.missing) > 0 && (e.Writing || e.isEmptied()):
		return RestOfRestore
	}
	return Nothing
}

func setOf(traces []trace) map[manifest.Path]bool {
	set := map[manifest.Path]bool{}
	for _, t := range traces {
		set[t.path] = true
	}
	return set
}
