package sim

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

// nodeOracle checks what the loop of one node requests against what its gateway and its executor
// really did.
type nodeOracle struct {
	by       map[manifest.Path]map[entryKey]bool // all entries that the gateway ever left at a path
	lately   map[manifest.Path]map[entryKey]bool // the part of by since a daemon last wrote there
	gone     map[manifest.Path]time.Time         // the first look that found a path missing, since it last existed
	before   map[manifest.Path]bool              // files that existed when the node joined and have not changed since
	readOnly map[manifest.Path]bool              // the last edit was made while the tree accepted none

	unrestored map[manifest.Path]bool // the committed entry has not been in the replaced root yet

	// For a shared mount, which other daemons and gateways also change.
	saw     map[manifest.Path]bool           // the last look saw an edit of a gateway
	sawOld  map[manifest.Path]bool           // the last look saw a file from a backup
	sawLate map[manifest.Path]manifest.Entry // the last look saw this late write of a steward
	events  map[manifest.Path]int            // events about this machine's gateway that the daemon has not received yet
	unread  map[manifest.Path]bool           // a gateway has changed the path, and no look has seen the result
}

// entryKey identifies an entry without its times.
type entryKey struct {
	kind   manifest.Kind
	mode   uint32
	digest manifest.Digest
}

func entryKeyOf(e manifest.Entry) entryKey { return entryKey{e.Kind, e.Mode, e.Digest} }

func newNodeOracle() nodeOracle {
	return nodeOracle{
		by: map[manifest.Path]map[entryKey]bool{}, lately: map[manifest.Path]map[entryKey]bool{},
		gone: map[manifest.Path]time.Time{}, before: map[manifest.Path]bool{}, readOnly: map[manifest.Path]bool{},
		saw: map[manifest.Path]bool{}, events: map[manifest.Path]int{}, unread: map[manifest.Path]bool{},
		sawLate: map[manifest.Path]manifest.Entry{}, sawOld: map[manifest.Path]bool{},
		unrestored: map[manifest.Path]bool{},
	}
}

// started resets the state at a start of the daemon, except for paths with a saved note.
func (r *nodeOracle) started(notes map[manifest.Path]loop.Note) {
	clear(r.events)
	clear(r.unread)
	maps.DeleteFunc(r.gone, func(p manifest.Path, _ time.Time) bool { _, noted := notes[p]; return !noted })
}

func (r *nodeOracle) wrote(p manifest.Path, e manifest.Entry) {
	note(r.by, p, entryKeyOf(e))
	note(r.lately, p, entryKeyOf(e))
	delete(r.before, p)
}

// countEvents counts events about this machine's gateway. more is 1 when an event begins its way to
// the daemon, and -1 when it arrives.
func (r *nodeOracle) countEvents(paths []manifest.Path, more int) {
	for _, p := range paths {
		r.events[p] += more
		r.unread[p] = true
	}
}

func note(by map[manifest.Path]map[entryKey]bool, p manifest.Path, w entryKey) {
	if by[p] == nil {
		by[p] = map[entryKey]bool{}
	}
	by[p][w] = true
}

// placed records that this daemon has written p, so that earlier edits are no longer visible.
// On a mount they still are, because looks may be outdated and offers may be waiting.
func (r *nodeOracle) placed(n *node, p manifest.Path) {
	if n.on != nil {
		return
	}
	if gone := entryKeyOf(manifest.Entry{}); r.lately[p][gone] { // the files of a moved directory stay away when it is made again
		n.loop.Ancestor().Under(p, func(below manifest.Path, _ loop.Ancestor) bool {
			if n.disk.at[below] == nil {
				note(r.lately, below, gone)
			}
			return true
		})
	}
	delete(r.lately, p)
}

// joins records the files on a joiner's disk.
func (r *nodeOracle) joins(d *disk) {
	for p, i := range d.at {
		r.before[p] = i.kind != manifest.Dir
	}
}

// afterPowerCut records the state of the disk after a power cut. A daemon cannot tell it from edits
// of a gateway.
func (r *nodeOracle) afterPowerCut(d *disk) {
	for p, i := range d.at {
		w := entryKeyOf(i.entry())
		again := i.torn || r.by[p][w] || !d.placed[p][w]
		note(r.by, p, w)
		if again { // otherwise a daemon wrote it and only could not save that
			note(r.lately, p, w)
		}
		delete(r.before, p)
	}
}

func (r *nodeOracle) looked(n *node, obs loop.Observation) {
	if (obs.Result == loop.Seen || obs.Result == loop.Gone) && r.events[obs.Path] == 0 {
		delete(r.unread, obs.Path)
	}
	switch obs.Result {
	case loop.Seen:
		delete(r.gone, obs.Path)
	case loop.Gone:
		if r.gone[obs.Path].IsZero() {
			r.gone[obs.Path] = n.w.now
		}
	}
}

// offer checks that a node offers only edits of its gateway, and a deletion only after two
// looks, a settle time apart, have found the path missing.
func (r *nodeOracle) offer(n *node, e loop.Propose) {
	for _, o := range n.diskUsers() {
		n.w.oracle.deletions.offered(n, o.id, e.Changes)
	}
	var deleted []manifest.Path
	added := false
	for _, c := range e.Changes {
		n.w.trace("node %d offers %q as %s", n.index, c.Path, c.New)
		if c.New.Absent() && n.committed(c.Path).IsLeaf() {
			deleted = append(deleted, c.Path)
		}
		added = added || c.New.IsLeaf()
		if why := r.violation(n, c); why != "" && !n.excused(c.Path, approvedPath, approvedRoot) {
			n.w.fail("node %d offers %q as %s, and %s", n.index, c.Path, c.New, why)
		}
	}
	all := len(deleted) == files(n.machine) && len(deleted) == files(n.w.oracle.machine)
	switch {
	case len(deleted) < 2, added, !n.disk.bare(), !all, n.editsWait():
	case !slices.ContainsFunc(deleted, func(p manifest.Path) bool { return n.excuseFor(p, approvedPath) == "" }):
		n.w.use(approvedPath)
	case n.on != nil && n.w.oracle.deletions.lostRace(n, e):
		n.w.use(concurrentDeletions)
	default:
		n.w.fail("NoSurpriseDelete: node %d empties the tree", n.index)
	}
}

// violation returns why the node may offer a change only with an operator's approval, or "".
func (r *nodeOracle) violation(n *node, c manifest.Change) string {
	p, entry := c.Path, entryKeyOf(c.New)
	switch {
	case n.edits != manifest.EditsOffered:
		return "its tree is read-only"
	case r.readOnly[p]:
		return "its tree was read-only at the time of the edit"
	case n.echoes(c):
		return "its gateway did that to a version that it rejects (NoEcho)"
	case n.spreadsBackup(c):
		return "a restored backup has left that (NoSurpriseDelete)"
	case n.isUnfinished(c):
		return "its writer has not finished (NoTornFile)"
	case n.settingViolation(c) != "":
		return n.settingViolation(c)
	case c.New.IsDir():
	case c.New.Absent():
		if n.on != nil && n.w.oracle.view().Manifest.Entry(p).Absent() && n.disk.placed[p][entry] {
			break // it is already committed, and a steward has deleted the path
		}
		if seen := r.gone[p]; seen.IsZero() || n.w.now.Sub(seen) < time.Second {
			return "it has not been missing for a second (NoSurpriseDelete)"
		}
		if (n.standby != nil || n.w.opt.shortages > 0) && !n.disk.wasDeleted(p) && !n.w.oracle.view().Manifest.Entry(p).Absent() {
			return "no gateway has deleted it there (NoSurpriseDelete)"
		}
	case r.before[p] && !n.adopt:
		return "it existed before the node joined (NoSurpriseDelete)"
	case n.on != nil:
		committed := n.disk.placed[p][entry] && n.w.oracle.view().Manifest.Entry(p).Same(c.New) // an earlier steward wrote it
		if !committed && !r.saw[p] && !n.excused(p, lateSteward, restoredAndApproved) {
			return "a daemon has written that (NoEcho)"
		}
	case c.Expect == 0 && r.saw[p] && n.w.oracle.hasHeld(p, c.New): // a write has met a deletion, and a power cut left the old bytes
	case !r.lately[p][entry] && !n.excused(p, unrecordedWrite):
		return "its gateway never wrote that (NoEcho)"
	}
	return ""
}

func (n *node) committed(p manifest.Path) manifest.Entry {
	v, _ := n.machine.View(treeName)
	return v.Manifest.Entry(p)
}

// files returns the number of committed files and symlinks that a machine knows.
func files(m *machine.Machine) (files int) {
	v, _ := m.View(treeName)
	v.Manifest.All(func(_ manifest.Path, node manifest.Node) bool {
		if !node.Entry.IsDir() {
			files++
		}
		return true
	})
	return files
}

// step checks that nothing is materialized before the log has reached the ancestors of the
// disk, and that no path returns to an older revision.
func (r *nodeOracle) step(n *node, s loop.Step) {
	a := n.saved.ancestors[s.Path]
	switch {
	case n.reader.at < a.Revision, n.reader.at < n.saved.followed:
		n.w.fail("node %d materializes %q at revision %d; its disk has followed %d",
			n.index, s.Path, n.reader.at, max(a.Revision, n.saved.followed))
	case s.New.Revision < a.Revision:
		n.w.fail("node %d takes %q back from revision %d to %d", n.index, s.Path, a.Revision, s.New.Revision)
	}
}

// checkConflict checks that content is saved as a conflict only if it was an edit of this node's gateway and
// another node's change won.
func (r *nodeOracle) checkConflict(n *node, s loop.Step) {
	n.checkNoRefreshConflicts(s)

	lost := s.Aside.Lost
	edited := r.by[s.Path][entryKeyOf(lost)] && (n.on == nil || r.saw[s.Path] || r.sawOld[s.Path])
	ownCommit := s.New.Author == n.id && n.life == 1 && !s.New.Entry.Absent() && n.committed(s.Path).Same(s.New.Entry)
	outdated := r.sawOld[s.Path] || strings.Contains(s.Aside.Why.String(), "no node saw who wrote it")
	switch {
	case !edited && outdated && n.former(s.Path, lost): // saveConflict leaves it to the history
	case !edited && r.sawLate[s.Path].Same(lost) && n.w.oracle.hasHeld(s.Path, lost):
		n.w.use(lateSteward)
	case !edited && !n.excused(s.Path, unrecordedWrite, restoredAndApproved):
		n.w.fail("node %d saves %s of %q as a conflict, and its gateway never wrote that", n.index, lost, s.Path)
	case (strings.HasSuffix(s.Aside.Why.Detail, "another node's change was committed first") ||
		s.Aside.Why.Cause == repair.SavedAtJoin) && ownCommit:
		if !n.excused(s.Path, writtenToNewRoot) {
			n.w.fail("node %d has a conflict with itself over %q", n.index, s.Path)
		}
	case strings.Contains(s.Aside.Why.String(), "written to a replaced directory") && ownCommit:
		if !n.excused(s.Path, writtenToNewRoot) {
			n.w.fail("node %d has a conflict with itself over %q in a replaced root", n.index, s.Path)
		}
	}
}

// checkDisplaced checks that content that a step removes from the disk is in the history or saved as a conflict.
func (r *nodeOracle) checkDisplaced(n *node, s loop.Step, i *inode) {
	if i == nil || i.kind != manifest.File || s.Op == loop.SetMode || i.text == "" {
		return
	}
	if i.writers > 0 && !n.leases {
		return // the quarantine keeps it
	}
	if f := n.w.ledger.writeOf(i); f != nil && slices.Contains(n.w.oracle.retained(), i.entry().Digest) {
		f.since = 0 // the history has it now, and may be trimmed later
	}
	if f, a := n.w.ledger.writeOf(i), n.saved.ancestors[s.Path]; f != nil && a.Entry.SameContent(i.entry()) {
		f.since = min(f.since, a.Revision-1) // writing the same content again is no edit, so the log already had it
	}
	wasReplaced := n.w.oracle.hasHeld(s.Path, i.entry()) || slices.ContainsFunc(n.w.outdated[s.Path], i.entry().SameContent)
	switch {
	case wasReplaced || n.hasConflict(i.entry().Digest):
	case givesWayToRefresh(s):
		n.w.ledger.excuse(i, refreshedTwice)
	default:
		n.w.fail("NoLoss: node %d takes %q away from %q and keeps it nowhere", n.index, i.text, s.Path)
	}
	if s.Op == loop.PutFile && manifest.DigestOf([]byte(n.store.blobs[s.New.Entry.Digest])) != s.New.Entry.Digest {
		n.w.fail("NoTornFile: node %d shows %q in %q", n.index, n.store.blobs[s.New.Entry.Digest], s.Path)
	}
}
