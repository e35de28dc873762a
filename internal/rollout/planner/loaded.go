package planner

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
)

// This file records what each reload has read. A verdict belongs to one load, so only an exact one lets a revision pass.

// exactness says whether a reload has read exactly the files of Record.Loaded. Busy files and held extra files do not count.
type exactness int

const (
	unknown  exactness = iota // the disk had other edits, or no daemon saw the reload
	doubtful                  // a file was touched during the reload; it is exact if that file turns out unchanged
	exact
)

// origin says whether a reload has read anything that the log lacks, even in a busy file.
type origin int

const (
	unseen    origin = iota // no daemon saw the reload
	committed               // it has not
	edited
	editedWhileHealthy // so these edits are suspected if the gateway fails now
)

// load is what is known about the last reload of one tree.
type load struct {
	exactness
	origin
}

// loadNow describes a reload that reads the disk now, and is meant to read some files.
func (p *Planner) loadNow(t *Tree, files Files) load {
	k, l := t.Tracker, load{exact, committed}
	if p.differs(t, files.Revision) {
		l.exactness = unknown
	}

	if p.hasEdits(t) || files.Generation < k.record.Placed.Generation {
		l.origin = edited
		if k.load.origin == editedWhileHealthy || k.seenHealthy && !k.record.Failure.Lasts() {
			l.origin = editedWhileHealthy
		}
	}
	return l
}

// hasEdits reports whether the disk may differ from the placed revision.
func (p *Planner) hasEdits(t *Tree) bool {
	return t.isHeldBack() || t.Disk.ManyMoving || len(t.Disk.Moving) > 0 || p.isQueued(t)
}

func (t *Tree) isHeldBack() bool {
	return !t.Disk.Known || Obstacle(t.Disk.Placement).Lasts() || t.Disk.Uncommitted != 0
}

// differs reports whether the disk may differ from a revision in a file that is not busy.
func (p *Planner) differs(t *Tree, rev manifest.Revision) bool {
	if t.isHeldBack() || t.Disk.ManyMoving {
		return true
	}
	if t.Log.Rollout == nil { // nothing has to pass, so the history is not worth reading
		return len(t.Disk.Moving) > 0
	}

	busy := p.busy(t)
	changesDisk := func(c manifest.Commit) bool {
		onDisk := c.Revision <= t.Disk.Revision || p.isOwnEdit(c)
		return c.Revision > rev && onDisk && !IsChallenge(c) && !busy.HasAll(c)
	}
	isEdit := func(f manifest.Path) bool { return !busy.Has(p.Self, f) }
	return slices.ContainsFunc(t.rolloutCommits(), changesDisk) || slices.ContainsFunc(t.Disk.Moving, isEdit) || p.undone(t) != 0
}

// undone returns a revision on trial whose change a held restore or deletion has removed from the disk, or 0.
func (p *Planner) undone(t *Tree) manifest.Revision {
	if t.Log.Rollout == nil || t.Disk.HeldPaths == 0 {
		return 0
	}

	isUndone := func(ch manifest.Committed) bool { return t.Disk.Notes.Undoes(ch.Path) }
	for _, c := range t.rolloutCommits() {
		if c.Revision <= t.Disk.Revision && slices.ContainsFunc(c.Changes, isUndone) {
			return c.Revision
		}
	}
	return 0
}

// rolloutCache keeps the result of rolloutCommits for one state of the log.
type rolloutCache struct {
	span    Span
	commits []manifest.Commit
}

// rolloutCommits returns the commits of the open rollout, with their changes.
func (t *Tree) rolloutCommits() []manifest.Commit {
	span := Span{After: t.Log.Rollout.Base, UpTo: t.Log.Revision}
	if c := &t.rolloutCache; c.span != span {
		c.span = span
		c.commits, _ = t.Since(span.After)
	}
	return t.rolloutCache.commits
}

// busy returns the busy files of this node.
func (p *Planner) busy(t *Tree) takeback.Busy {
	busy := takeback.Busy{Seen: map[string][]manifest.Path{p.Self: t.Disk.Busy}}
	if t.NamedBusy != nil {
		busy.Named = t.NamedBusy()
	}
	return busy
}

// noteLoad follows what the gateway has read of a tree. After an unknown load, a trial reloads when the edits are committed or gone.
func (p *Planner) noteLoad(now time.Time, t *Tree) {
	k := t.Tracker
	r := &k.record
	if t.Log.Rollout == nil {
		t.rolloutCache = rolloutCache{}
	}

	awaitsReload := r.Loaded.Generation != r.Placed.Generation
	isFullyKnown := k.load == load{exact, committed}
	switch {
	case k.hooks.Apply == "": // the gateway finds the files by itself
		k.load = load{exact, committed}
		if p.goesAlone(t) && p.differs(t, r.Placed.Revision) {
			k.load.exactness = unknown
		}
	case p.running == Apply:
		p.noteLoading(t)
		return
	case awaitsReload, isFullyKnown: // the next reload sets the load anew, and nothing improves on full knowledge
	case p.differs(t, r.Placed.Revision): // a disk with other files shows nothing about what the gateway has read
	case k.load.exactness == unknown && p.OnTrial(t):
		k.newGeneration(now)
	case !r.Dirty && !p.hasEdits(t):
		k.load = load{exact, committed}
	case k.load.exactness == doubtful && !k.repeated:
		k.load.exactness = exact
	}
	k.noteProof()
}

// noteProof remembers that the gateway is healthy after an exact load, because the next reload may begin at once.
// The revision of the disk can move before its generation does. So the proof covers later revisions only while the disk rests.
func (t *Tracker) noteProof() {
	r := t.record
	if t.load.exactness != exact || r.Healthy.Generation != r.Loaded.Generation {
		return
	}

	if t.proven.Generation != r.Healthy.Generation {
		t.proven = Files{r.Healthy.Generation, min(r.Healthy.Revision, t.loadedUpTo)}
	}
	if r.Healthy.Generation == r.Placed.Generation && !t.disk.Changing && !t.disk.Unfinished {
		t.proven = r.Healthy
	}
}

// noteLoading adds the writes that the running `apply` may still read.
func (p *Planner) noteLoading(t *Tree) {
	k := t.Tracker
	files := k.record.Loaded
	if k.running == Apply {
		files = k.files
	}

	now := p.loadNow(t, files)
	k.loading.origin = max(k.loading.origin, now.origin)
	if now.exactness != exact {
		k.loading.exactness = min(k.loading.exactness, doubtful)
	}
}

// ProvesNothing reports whether a tree is on trial, and its gateway may have loaded other files than those of a revision.
func (p *Planner) ProvesNothing(t *Tree) bool {
	return p.OnTrial(t) && t.Tracker.load.exactness != exact && t.Tracker.record.Loaded.Revision > t.Log.Rollout.Base
}

// State sums up what the gateway runs, over all trees. webprobe.Moment explains the fields.
type State struct {
	Generation                                             uint64
	Released, OnTrial, Edited, Returned, Cleared, Approved bool
	Held                                                   int
}

// State returns the present one. workers is the ID of the gateway's Workers now, which may be newer than the last plan.
func (p *Planner) State(workers int) State {
	s := State{Released: p.KnowsWorkers(workers)}
	suspects := false
	for _, t := range p.Trees {
		r := t.Tracker.record
		s.Generation += r.Loaded.Generation
		s.Held += max(r.HeldPaths, t.Disk.HeldPaths)
		s.Released = s.Released && t.runsReleased()
		s.Edited = s.Edited || p.hasEdits(t) || r.Loaded.Generation < r.Placed.Generation
		s.OnTrial = s.OnTrial || p.OnTrial(t)
		s.Approved = s.Approved || r.Overruled

		got := t.sinceHealthy()
		cleared := len(p.repairsOf(t)) > 0
		s.Returned = s.Returned || slices.ContainsFunc(got, isTakeBack)
		s.Cleared = s.Cleared || cleared
		suspects = suspects || !cleared && len(got) > 0 && r.Failure.ByChange && got[0].Revision <= r.Failure.Revision
	}
	s.Cleared = s.Cleared && !suspects
	return s
}

// sinceHealthy returns the commits that the gateway has loaded since it was last healthy.
func (t *Tree) sinceHealthy() []manifest.Commit {
	r := t.Tracker.record
	if r.Healthy.Revision == 0 {
		return nil
	}
	return t.commitsIn(r.Healthy.Revision, r.Loaded.Revision)
}

// repairsOf returns the take-backs that the gateway has loaded for its present failure. A restored record has missed earlier ones.
func (p *Planner) repairsOf(t *Tree) []manifest.Commit {
	f := t.Tracker.record.Failure
	return lists.Filter(t.sinceHealthy(), func(c manifest.Commit) bool {
		follows := f.ByChange && c.Revision > f.Revision || f.Tried > 0 && c.Revision > f.Tried
		return follows && takeback.Repairs(c, p.Self, p.Name)
	})
}

// runsReleased reports whether the gateway has only files of this tree that all nodes may take.
func (t *Tree) runsReleased() bool {
	k := t.Tracker
	oldest, newest := k.record.Loaded.Revision, k.record.Loaded.Revision
	if k.hooks.Apply == "" {
		newest = k.record.Placed.Revision
	}

	onTrial := t.Log.Rollout != nil && newest > t.Log.Rollout.Base
	undoes := func(c manifest.Commit) bool { return isTakeBack(c) && c.TakesBack <= newest }
	takenBack := oldest > 0 && slices.ContainsFunc(t.commitsIn(oldest, t.Log.Revision), undoes)
	return k.load.origin == committed && !onTrial && !takenBack
}
