package sim

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// These constants correspond to those of the real executor.
const (
	racyWindow  = 20 * time.Millisecond
	quietPeriod = time.Second
)

// quietFile is a file that a daemon without leases has seen, and when it last changed.
type quietFile struct {
	stamp loop.Stamp
	since time.Time
}

// look observes the entry at a path and reports it to the loop.
func (n *node) look(at loop.LookAt) {
	obs := n.observe(at)
	n.w.trace("node %d looks at %q: %d %s", n.index, at.Path, obs.Result, obs.Entry)
	n.rules.looked(n, obs)
	if at.Was.Entry.Absent() && n.w.untracked(at.Path, n.reader.at) {
		n.takeAsOwn(at.Path)
	}
	n.dropEndedExcuses(at.Path)
	// The observation may be outdated when the loop gets it. Later changes have their own
	// events, or the next scan finds them.
	n.later(3*time.Millisecond, func() {
		if !n.hasRoot() {
			obs = loop.Observation{Path: at.Path, Result: loop.Busy}
		}
		n.post(loop.Looked{Observations: []loop.Observation{obs}})
	})
}

func (n *node) observe(at loop.LookAt) loop.Observation {
	i := n.cachedInode(at.Path)
	n.rules.saw[at.Path] = i != nil && i.edit
	n.rules.sawOld[at.Path] = i != nil && i.old
	delete(n.rules.sawLate, at.Path)
	if i != nil && n.on != nil && n.on.late[at.Path] == i {
		n.rules.sawLate[at.Path] = i.entry()
	}
	if n.on != nil && i != nil && i.restored && n.w.oracle.view().Manifest.Entry(at.Path).Absent() {
		n.excuses.grant(at.Path, restoredAndApproved)
	}
	obs := loop.Observation{Path: at.Path, Result: loop.Gone, Refusal: n.refusal(at, i), Ignored: n.ignores(at.Path)}
	switch {
	case !n.hasRoot(), !n.w.faultsEnded && n.w.chance(0.02):
		obs.Result = loop.Busy
		return obs
	case i == nil:
		obs.DirMTime = n.dirTime(at.Path)
		return obs
	}
	obs.Result, obs.Entry, obs.Stamp = loop.Seen, i.entry(), i.seen()
	switch {
	case i.kind != manifest.File:
	case i.unchanged(at.Was) && (n.on == nil || at.Want.Absent() || at.Want.Same(at.Was.Entry)):
		obs.Entry = at.Was.Entry
	case n.on != nil && at.Want.Kind == manifest.File && i.entry().Same(at.Want): // even if a process has it open
		obs.Stamp.Racy = true
	case n.leases && i.writers > 0:
		obs.Result = loop.Busy
	case !n.leases && n.quietTimeLeft(at.Path, i) > 0:
		obs.Result, obs.Rest = loop.Busy, n.quietTimeLeft(at.Path, i)
	default:
		obs.Stamp.Racy = n.racy(i)
		n.store.put(i.text)
	}
	return obs
}

// unchanged reports whether an inode equals its ancestor, as far as that is visible without
// reading the content.
func (i *inode) unchanged(a loop.Ancestor) bool {
	if i.kind != a.Entry.Kind || i.mode != a.Entry.Mode && i.kind != manifest.Symlink {
		return false
	}
	return i.kind == manifest.Dir || !a.Stamp.Racy && i.stamp == a.Stamp
}

// racy reports whether a later write could leave the same file times.
func (n *node) racy(i *inode) bool { return n.wall()-i.stamp.CTime < int64(racyWindow) }

// quietTimeLeft returns how much longer a file must stay unchanged before it may be read.
func (n *node) quietTimeLeft(p manifest.Path, i *inode) time.Duration {
	r, ok := n.rest[p]
	if !ok || r.stamp != i.stamp {
		n.rest[p] = quietFile{i.stamp, n.w.now}
		return quietPeriod
	}
	return quietPeriod - n.w.now.Sub(r.since)
}
