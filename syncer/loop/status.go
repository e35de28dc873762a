package loop

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/openfile"
)

// Status is what a Loop reports about itself. Its readers share its maps and lists, and must not
// change them.
type Status struct {
	Revision  manifest.Revision // committed, as seen by this loop
	Applied   manifest.Revision // the disk has followed everything up to here, except for held and busy paths
	RootLost  string            // why nothing is done; empty if the root is there
	Scanned   bool              // the first scan is complete
	Unread    []Trouble         // directories that the last complete scan could not list
	Entries   int               // on which disk and log agree
	Joiner    bool
	Outside   bool // the differences from the time in which the node was no member are not all decided
	Aside     bool // as a joiner: files that the log does not have are saved as copies
	Starting  bool // differences from the start of this run may be left (Config.ClusterWins, State.Outside)
	Looking   int  // paths that are due for a look or looked at
	Offering  int  // local edits on their way to the log
	Following int  // committed changes on their way to the disk
	Unsent    int  // local edits that could not be committed so far
	UnsentWhy string
	Unsettled int // works that an operator would wait for: not the busy and held ones
	Busy      []Trouble
	Open      []manifest.Path // those of Busy that a program has open for writing, without locks
	KeptOpen  []manifest.Path // those of them that have been open for a long time
	Failing   []Trouble       // committed changes that cannot be written to the disk and are retried
	Notes     map[manifest.Path]Note
	Noted     map[Guard][]manifest.Path // the paths of Notes, in order
	Missing   int                       // committed entries that do not exist here because their deletion is held
	Edits     manifest.Edits            // what happens to edits
	Opening   bool                      // edits from the time when the tree took none are still being looked for
	Edited    []Trouble                 // the first edits that are held because the tree takes none
	EditedAll int                       // the number of all of them
	Repaired  uint64                    // edits that were undone in this run

	MaxDelete manifest.DeleteLimit // of the deletion guard

	// Installed is true if the root came with a new installation of the gateway.
	Installed bool
	// Filling is true while a new installation lacks the cluster's files. Filled is when that has last ended, or zero.
	Filling bool
	Filled  time.Time

	// LocalLinks has the links out of the tree that hide no committed entry. They are not in Notes.
	LocalLinks map[manifest.Path]bool
	// Retiring has the deleted files that are left to the gateway, in path order. They are not in Notes.
	Retiring []manifest.Path
	// Displaced has the committed files in whose place is something that cannot be replicated, in path order.
	Displaced []manifest.Path

	committed *manifest.Manifest // for CurrentNotes
	passed    int                // likewise

	// Old counts the paths of a restore that should take the gateway out of service, and those that may turn out so.
	Old       int
	Placed    FileCounts // by the steps of this run
	Inquiring bool       // it is not known yet whether the tree was restored
	// LastMissing is when a file was last found missing. BeforeMissing is the newest revision before
	// the first file of that series. Both are zero if no file went missing in this run.
	LastMissing   time.Time
	BeforeMissing manifest.Revision

	HoldsChanged time.Time // when a deletion was last held, decided or released; zero: not in this run
	Reviewing    bool      // files have arrived that may release held deletions

	Unreadable int `json:"-"` // how many of Busy cannot be read
	// Unstored has those of them for whose content the blob store has no room.
	Unstored []Trouble `json:"-"`
}

// Expected is what the loop expects on the disk. A scan reports differences from it.
type Expected struct {
	Ancestors *AncestorMap
	Noted     []manifest.Path // paths with a note, where the disk differs from the ancestor
}

// Expected returns what a scan compares the disk with.
func (l *Loop) Expected() Expected {
	k := Expected{Ancestors: l.anc.Clone()}
	for p, n := range l.notes.byPath {
		if p != "" && !n.Guard.IsUnread() {
			k.Noted = append(k.Noted, p)
		}
	}
	return k
}

// FileCounts counts changes of files and links.
type FileCounts struct{ Written, Deleted uint64 }

// Add counts the change of one path.
func (c *FileCounts) Add(was, is manifest.Entry) {
	if is.IsLeaf() {
		c.Written++
	} else if was.IsLeaf() {
		c.Deleted++
	}
}

// Trouble is a path that does not continue, and the reason.
type Trouble struct {
	Path manifest.Path
	Why  string
}

const maxTroubles = 100

// Status returns the loop's state.
func (l *Loop) Status() Status {
	t, sum := l.works.counted(), l.noteSum()
	s := Status{
		Revision: l.view.Revision, Applied: l.Applied(), RootLost: l.root.lostWhy, Scanned: l.root.scan == scanCurrent,
		Unread: l.root.unread, Entries: l.anc.Len(), Joiner: l.root.joiner(), Aside: l.root.rejoining(),
		Looking: t.activities[activityLooking], Offering: t.activities[activityOffering], Following: t.activities[activityFollowing],
		Unsent: t.unsent.len(), Unsettled: l.Unsettled(math.MaxUint32) + t.delayed,
		Busy:    l.works.troubles(t.busy, func(w *work) string { return w.trouble.why }),
		Failing: l.works.troubles(t.failing, l.steps.whyFailing()),
		Notes:   sum.notes, Noted: sum.byGuard, Missing: sum.missing(l.view.Manifest.Len()), Edited: sum.edited, EditedAll: sum.editedAll,
	}
	for _, t := range s.Busy {
		fault := l.works.get(t.Path).trouble.readFault
		if fault != noReadFault {
			s.Unreadable++
		}
		if fault == cannotStore {
			s.Unstored = append(s.Unstored, t)
		}
	}
	s.Open = l.open.openFor(0, s.Busy, l.now)
	s.KeptOpen = l.open.openFor(openfile.WarnAfter, s.Busy, l.now)
	s.Edits, s.Repaired, s.Opening = l.cfg.Edits, l.repairs.total, l.readOnly.opening()
	s.Outside = s.Opening && l.readOnly.outside
	s.Installed, s.Filling, s.Filled = l.installed.is, l.installed.filling, l.installed.filledAt
	s.Placed = l.steps.done
	s.Inquiring = l.inquiry.phase != noInquiry && l.inquiry.verdict == nil && !l.root.lost() && !l.root.paused
	s.Old = l.oldFiles()
	s.Displaced, s.Retiring = sum.displaced, sum.retiring
	s.Starting, s.LocalLinks = l.root.start != started || l.undoesOutside(), sum.localLinks
	s.LastMissing, s.BeforeMissing = l.progress.lastMissing, l.progress.beforeMissing
	s.HoldsChanged, s.MaxDelete = l.deletions.holds.touched, l.cfg.MaxDelete
	if len(sum.byGuard[GuardMassDelete]) > 0 {
		h := &l.deletions.holds
		s.committed, s.Reviewing = l.view.Manifest, len(h.went) > 0 && (h.changed || h.waiting)
		s.passed = h.passed
	}
	for p := range t.unsent.backwards() {
		s.UnsentWhy = l.works.get(p).trouble.why
		break
	}
	return s
}

// Revision returns the newest committed revision that the loop has seen.
func (l *Loop) Revision() manifest.Revision { return l.view.Revision }

// Applied returns the revision up to which the disk has followed the log, except for
// held and busy paths. A change that cannot be written is not applied.
func (l *Loop) Applied() manifest.Revision {
	applied := l.works.counted().followed(l.view.Revision)
	if l.mayAct() {
		l.progress.applied = max(l.progress.applied, applied)
	}
	return l.progress.applied
}

// stuck reports whether a path is kept busy by a program or has failed several times,
// so that no other path should wait for it. A full or read-only disk does not count.
func (w *work) stuck() bool {
	if w.trouble.rechecks > 0 {
		return false
	}
	if w.trouble.awaits == awaitsPeer || w.state == lookDue && w.longDoubtful() {
		return true
	}
	return w.state == lookDue && (max(w.trouble.tries, w.trouble.setbacks) > stuckTries || w.trouble.fails > stuckTries && !w.trouble.noRoom)
}

// Mark begins a wait for everything that is being worked on now. Later changes are not
// included, because gateways may write without a pause.
func (l *Loop) Mark() (mark uint32) {
	l.works.mark++
	return l.works.mark
}

// LastMark returns the newest mark, 0 before the first.
func (l *Loop) LastMark() uint32 { return l.works.mark }

// Unsettled counts the works from before a mark that an operator waits for. A work
// counts until it has come to rest, or until an entry that was seen after the mark was
// proposed. Busy and held paths do not count, but the check of refused edits after a scan does.
func (l *Loop) Unsettled(mark uint32) (n int) {
	if l.awaitsRecheck(mark) {
		n++
	}
	for since, works := range l.works.counted().awaited {
		if since < mark {
			n += works
		}
	}
	return n
}

// Judged reports whether everything that was due for a look at a mark has been looked
// at, and whether the guards have judged what was missing then. While the root is lost or the loop
// is paused, nothing is looked at. Busy paths do not count.
func (l *Loop) Judged(mark uint32) bool {
	if l.root.lost() || l.root.paused {
		return true
	}
	if !l.mayAct() {
		return false
	}
	return !l.works.anyUnder("", func(w *work) bool {
		due := w.state == looking || w.state == lookDue && !w.stuck() || l.deletions.candidates.has(w.path)
		return due && w.unsettledSince < mark
	})
}

// doubtsStuck is after how many looks a missing committed entry on a shared disk is
// reported: half a minute.
const doubtsStuck = 10

const stuckTries = 8 // about a second of being busy

// Works returns a line for each work, for traces.
func (l *Loop) Works() (lines []string) {
	for w := range l.works.each {
		lines = append(lines, fmt.Sprintf("%q %s again=%v pending=%d tries=%d why=%q wanted=%v needed=%v at=%v",
			w.path, w.state, w.again, w.news.pending, w.trouble.tries, w.trouble.why, w.proposal.asParent, w.dirToMake, w.at))
	}
	return lines
}

// Unfinished returns a path at or below one of these whose edit or committed change is under way, or the zero value.
// A busy file counts only if it is named itself or lacks a change.
func (l *Loop) Unfinished(paths []manifest.Path) Trouble {
	if !l.mayAct() || l.root.phase != member {
		return Trouble{paths[0], "the tree has not been compared with the cluster yet"}
	}
	named := setOf(paths)
	if l.awaitsRecheck(l.works.mark + 1) {
		for p := range l.refusals.seen {
			if manifest.AtOrUnderAny(p, named) {
				return Trouble{p, "it is checked again"}
			}
		}
	}
	for w := range l.works.each {
		if w.isKept() {
			continue
		}
		if named.has(w.path) || manifest.UnderAny(w.path, named) && (w.count().awaited || w.news.pending > 0) {
			return Trouble{w.path, cmp.Or(w.trouble.why, l.waitOf(w).String())}
		}
	}
	return Trouble{}
}
