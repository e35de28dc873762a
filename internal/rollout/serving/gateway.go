package serving

import (
	"math"
	"slices"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Gateway is what a node has last reported about the gateway of one tree. The zero value stands for no report.
type Gateway struct {
	Kind Kind
	// Condition is that of the gateway itself, and is never Drained. Traffic adds the drain.
	Condition Condition
	IsDrained bool
	// HidesProcess is set if the node cannot see the gateway's process, so that a start looks like a stop.
	HidesProcess bool

	Intake Intake
	// HasLostRoot is set if the tree lacks its directory. Intake does not show that while the tree is Pinned.
	HasLostRoot bool
	// Waits says why apply cannot run, for people. It is set with BehindEdit, and may be with each Intake but Takes.
	Waits    string
	Obstacle *pb.Obstacle // what keeps the tree from a revision until a person acts, or nil

	// The disk has all changes up to Placed. Apply has succeeded with Loaded, and health with Healthy. Without hooks they are equal.
	Placed, Loaded, Healthy manifest.Revision
	Withheld                manifest.Revision // the newest one that a guard keeps from the disk, or 0
	Refused                 manifest.Revision // the newest one that the check refuses, or 0

	Hooks   Hooks
	Failure Failure
	Trial   Trial
	// Artifacts is what a gateway of the kind Polls has said about each file. Package wire decodes it.
	Artifacts *pb.Artifacts
}

// Kind says how a gateway gets its files.
type Kind uint8

// The kinds.
const (
	None    Kind = iota // the node lacks the tree, or no hook has run for it
	Opening             // the daemon has yet to open the tree
	Reloads             // the hooks tell the gateway of each change
	Polls               // the gateway finds its files by itself
)

// Intake says whether new revisions reach a gateway.
type Intake uint8

// The intakes. Of several, the last one counts.
const (
	Takes        Intake = iota
	BehindWriter        // the reload waits for an unfinished local edit
	BehindEdit          // the tree has a refused edit, or lacks held files
	RootLost
	Pinned // an operator holds the tree
)

// IsBlocked reports whether only a person can let revisions reach the gateway.
func (i Intake) IsBlocked() bool { return i > BehindWriter }

// StopsDisk reports whether the revisions do not even reach the disk.
func (i Intake) StopsDisk() bool { return i >= RootLost }

// Hooks is how apply and health stand.
type Hooks struct {
	Exist  bool              // one of them has run, or is about to
	IsBusy bool              // they have not ended for the newest files, or the gateway is not healthy now
	Due    manifest.Revision // the first revision for which they have not run yet, or 0

	// LastRun is the newest revision with which one has run, and LastFailed the newest of those that have failed.
	LastRun, LastFailed manifest.Revision
	ApplyFails          bool
	HealthFails         bool
	HasHealth           bool // health has a result

	// Verdict says for people what has failed and has had its time. LastWhy also says it while the hooks run again.
	Verdict, LastWhy string
}

// Failure is a failure since the gateway was last healthy. The zero value is none.
type Failure struct {
	Lasts    bool
	Revision manifest.Revision // of the files with which it began
	ByChange bool              // the gateway was healthy until it loaded them
	// IsReceived is set if those files had no local edit and no change on trial. With IsConfirmed, it is time to take them back.
	IsReceived, IsConfirmed bool

	isClosed bool // a hook has found no process, or a closed port
}

// Trial is what the health of a gateway says about a change.
type Trial struct {
	IsOpen         bool // the gateway may have a change that no rollout has released to all nodes
	IsInexact      bool // it may have loaded other edits with that change
	IsInconclusive bool // its failure says nothing about the change
	IsUnasked      bool // the last run of health gave no verdict
	AwaitsWriter   bool // its next reload waits for an unfinished local edit
	Compares       bool // it tells a failure by a change from one that it has anyway
	Offers         bool // its node is about to offer again what was taken back
}

// Progress is how far a gateway is with a revision.
type Progress uint8

// The steps, in their order.
const (
	Unplaced Progress = iota // the disk lacks it
	Pending                  // the disk has it, and the gateway has no result
	Failed
	Runs
)

// With returns how far the gateway is with a revision.
func (g Gateway) With(rev manifest.Revision) Progress {
	switch {
	case g.Healthy >= rev:
		return Runs
	case g.Placed < rev:
		return Unplaced
	case g.Failure.Lasts:
		return Failed
	}
	return Pending
}

// IsDoneWith reports whether the gateway has confirmed or refused the files of a revision, or has had its time for them.
func (g Gateway) IsDoneWith(rev manifest.Revision) bool {
	if g.Kind == Opening || g.awaitsFileOf(rev) {
		return false
	}

	progress := g.With(rev)
	return progress == Runs || progress == Failed && g.IsFailing() && !g.Hooks.IsBusy
}

// IsLoading reports whether a gateway that polls has yet to find a committed file that is on its disk.
func (g Gateway) IsLoading() bool { return g.awaitsFileOf(math.MaxUint64) }

// awaitsFileOf is IsLoading for the files up to a revision.
func (g Gateway) awaitsFileOf(rev manifest.Revision) bool {
	return slices.ContainsFunc(g.Artifacts.GetItems(), func(it *pb.Artifact) bool {
		return artifact.State(it.GetState()) == artifact.Pending && it.GetRevision() > 0 && it.GetRevision() <= uint64(rev)
	})
}

// Traffic returns the condition as clients see it, so a drain counts.
func (g Gateway) Traffic() Condition {
	if g.Condition != Unknown && g.IsDrained {
		return Drained
	}
	return g.Condition
}

// IsDown reports whether the gateway's port is closed, also during a start. The watch or a hook may be the first to notice that.
func (g Gateway) IsDown() bool { return g.Condition.Meaning().IsDown || g.Failure.isClosed }

// IsStopped reports whether the gateway is down, and no start is under way.
func (g Gateway) IsStopped() bool { return g.IsDown() && !g.Condition.IsComing() }

// IsComing reports whether the gateway is starting, and will then get requests.
func (g Gateway) IsComing() bool { return g.Traffic().IsComing() }

// IsFailing reports whether the gateway fails its health check, and no start explains that.
func (g Gateway) IsFailing() bool { return g.Failure.Lasts && !g.IsComing() }

// TriesNothing reports whether the gateway is down, or its condition lets it try no change.
func (g Gateway) TriesNothing() bool { return g.IsDown() || g.Condition.Meaning().TriesNothing }

// LoadsNothing reports whether the gateway tries nothing, or loads files only at a start.
func (g Gateway) LoadsNothing() bool { return g.TriesNothing() || g.Artifacts.GetAbstains() }

// Service returns how well the gateway serves clients, whether it is drained or not.
func (g Gateway) Service() Service {
	return Service{
		TakesRequests: !g.Condition.IsAbsent() && !g.IsDown(),
		IsFailing:     g.IsFailing(),
		HasOutage:     len(g.Artifacts.GetOutages()) > 0,
	}
}

// HasChangedService reports whether the gateway has been stopped, started or put back into service since an earlier report.
func (g Gateway) HasChangedService(was Gateway) bool {
	before, after := was.Condition, g.Condition
	if before == Unknown || after == Unknown {
		return false
	}

	mayChange := func(c Condition) bool { return c.IsAbsent() || c.IsOnItsWay() }
	isStarted := mayChange(before) && after != before
	isStopped := before.Confirms() && mayChange(after)
	isUndrained := was.IsDrained && !g.IsDrained
	return isStarted || isStopped || isUndrained
}
