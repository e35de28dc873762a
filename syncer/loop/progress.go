package loop

import (
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// progress tracks how far the disk has followed the log.
type progress struct {
	floor       manifest.Revision // State.Floor, which the view must have reached
	followed    manifest.Revision // State.Followed
	applied     manifest.Revision // the newest revision that Loop.Applied has returned
	placed      manifest.Revision // the same for Loop.Placed
	mountsKnown bool              // State.MountsKnown

	refused    map[uint64]bool // see noteRefused
	sentBefore map[int64]bool  // State.Sent

	afterPowerLoss bool // this run began after a loss of power, so the log may still have proposals from before it
	damageMarked   bool // the paths that differed after it are marked (work.afterPowerLoss)
	sameBoot       bool // State.SameBoot: there was no loss of power, or all these paths are decided

	lastMissing   time.Time         // Status.LastMissing
	beforeMissing manifest.Revision // Status.BeforeMissing
}

// missingSeriesGap is the pause after which a missing file begins a new series.
const missingSeriesGap = 3 * time.Second

// foundMissing records that a file was first found missing while the view had this revision.
func (p *progress) foundMissing(now time.Time, view manifest.Revision) {
	if now.Sub(p.lastMissing) > missingSeriesGap {
		p.beforeMissing = view
	}
	p.lastMissing = now
}

func newProgress(st State) progress {
	return progress{
		floor: st.Floor(), followed: st.Followed, mountsKnown: st.MountsKnown, afterPowerLoss: !st.SameBoot, sameBoot: st.SameBoot,
		sentBefore: lists.Set(st.Sent),
	}
}

// reset is for a new root, which has no revision yet.
func (p *progress) reset() { p.floor, p.followed, p.applied, p.placed = 0, 0, 0, 0 }

// advance returns the Follow to save, if there is one. The followed revision moves only when no path
// has work left. allRead is true if the last scan could read every directory.
func (p *progress) advance(view manifest.Revision, works *workMap, allRead bool) (Follow, bool) {
	if !p.sameBoot && (!allRead || !p.powerLossResolved(works)) {
		return Follow{}, false
	}
	if works.len() == 0 && (view > p.followed || !p.sameBoot || !p.mountsKnown) {
		p.followed = view
	} else if p.sameBoot {
		return Follow{}, false
	}
	p.sameBoot, p.mountsKnown = true, true
	return Follow{Revision: p.followed}, true
}

// powerLossResolved reports whether each path that a loss of power may have damaged was decided once.
// These are the paths that differed after the first complete scan, so later edits do not delay it.
func (p *progress) powerLossResolved(works *workMap) bool {
	if !p.damageMarked {
		p.damageMarked = true
		works.each(func(w *work) bool { w.afterPowerLoss = true; return true })
	}
	return !works.anyUnder("", func(w *work) bool { return w.afterPowerLoss })
}

// maxRememberedRefusals bounds progress.refused. A forgotten one can only cause a conflict.
const maxRememberedRefusals = 50_000

// noteRefused remembers that this run has read an entry from the disk. The executor may add it to a later batch, and
// that commit is no proposal from before a loss of power.
func (p *progress) noteRefused(path manifest.Path, e manifest.Entry) {
	if p.refused == nil || len(p.refused) >= maxRememberedRefusals {
		p.refused = map[uint64]bool{}
	}
	p.refused[checksum(path, e)] = true
}
