package artifact

import (
	"cmp"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// Follower finds out what the gateway of one tree runs.
type Follower interface {
	Witness
	// Look reads what is new, and offers the files again that the gateway has missed. Calls must not overlap.
	Look(Facts) Report
	// Writer says who has written some content into a file, or has deleted it if that is zero. It may be called during a Look.
	Writer(manifest.Path, manifest.Digest) Writer
	// Close saves what the next Follower of the tree needs.
	Close()
}

// Facts is what a node knows about a tree at a look.
type Facts struct {
	Now time.Time // later than that of the look before
	// Changed is set if the disk may have changed since the look before. Paths says where, unless Anywhere is set.
	Changed, Anywhere bool
	Paths             []manifest.Path
	// Commits may have reached the disk since then. View is what the disk follows.
	Commits []manifest.Commit
	View    manifest.View
	Rollout *manifest.Rollout // the running one, or nil
	Stopped bool              // the gateway is known not to run
}

// Report is the result of a look. Open, Awaited and Saving are Facts.Now of some look, or zero if there is nothing to wait for.
type Report struct {
	Summary
	// Open is when the oldest change was found that has had neither an answer nor the time to be loaded.
	Open time.Time
	// Awaited is when the oldest change of a pending file was found.
	Awaited time.Time
	// Saving is when the oldest change was found that the gateway runs, and has yet to write into its file.
	Saving time.Time
	// Saved has the files of the recent saves, which may not be committed yet.
	Saved []manifest.Path
	// Removed has the committed files that neither the disk nor the gateway has. Their deletion may be about to be committed.
	Removed []manifest.Path
	// Halted is when the gateway has announced its shutdown. It is zero once it starts again.
	Halted time.Time
	// LogsBeginning is set with Starting if the log has the first line of that start, so that it will also have the last.
	LogsBeginning bool
	// Stopped is set if the gateway is known not to run.
	Stopped bool
	// Running has the digest of each file in the state Runs, as text.
	Running map[manifest.Path]string
}

// AnswersAll reports whether the gateway tells what it runs, and has no file left to load.
func (r Report) AnswersAll() bool { return r.Silent == "" && r.Open.IsZero() && r.Pending == 0 }

// Of returns the state of a file with some content. That may be newer than the look.
func (r Report) Of(p manifest.Path, content manifest.Digest) Item {
	if it, ok := lists.Find(r.Items, func(it Item) bool { return it.Path == string(p) }); ok {
		return it
	}
	if r.Running[p] == content.String() {
		return Item{Path: string(p), State: Runs}
	}
	return Item{Path: string(p), State: Unconfirmed, Why: cmp.Or(r.Silent, "the gateway has said nothing about this version")}
}

// Writer says who has written a file, as far as the gateway tells.
type Writer uint8

// The writers.
const (
	Anybody      Writer = iota // the gateway has not claimed the file
	AdminService               // the gateway has saved a change that a user has made through it
	WriteBack                  // the gateway has refused a change, and has written the version that it runs
	Untold                     // the log does not tell; an earlier version in another format is a write-back
	PerhapsSaved               // the log does not tell, and the admin service also returns such files to earlier versions
)

// OfferStep is added to the modification time of a file to make the gateway read it again. It is more than a second,
// because Java may compare whole seconds. The odd rest tells such a time from that of a write.
const OfferStep = time.Second + 3*time.Microsecond

// IsOffer reports whether offers have made one modification time of another. Both are in Unix nanoseconds.
func IsOffer(before, after int64) bool { return after > before && (after-before)%int64(OfferStep) == 0 }

// Delay is the Follower of a gateway that tells nothing. Each change gets the same time.
type Delay struct {
	Time        time.Duration
	Why, Remedy string // see Summary.Silent
}

// Look implements Follower.
func (d Delay) Look(f Facts) Report {
	return Report{Summary: Summary{Silent: d.Why, Remedy: d.Remedy}, Open: f.Now.Add(-d.Time)}
}

// Writer implements Follower.
func (Delay) Writer(manifest.Path, manifest.Digest) Writer { return Anybody }

// Judge implements Witness.
func (Delay) Judge(Difference) Verdict { return Verdict{} }

// Keeps implements Witness.
func (Delay) Keeps(Removal) bool { return false }

// WritesFromMemory implements Witness.
func (Delay) WritesFromMemory(manifest.Path) bool { return false }

// WroteBack implements Witness.
func (Delay) WroteBack(_ manifest.Path, _, _ manifest.Digest) bool { return false }

// Close implements Follower.
func (Delay) Close() {}
