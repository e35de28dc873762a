package standby

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// stallTime is for how long the mount must have failed before work on it is given up, and the gateway
	// counts as being without its files.
	stallTime = 3 * time.Second
	// backTime is for how long the mount must have answered to count as back. Writes that hung in it end meanwhile.
	backTime = 5 * time.Second
	// returnTimeout bounds a return to the mount.
	returnTimeout = 10 * time.Minute
)

// TreeFacts is what the node knows about a tree without touching its directory.
type TreeFacts struct {
	Revision  manifest.Revision  // of the cluster, so other trees change it too
	Answered  manifest.Revision  // up to which the gateway has said that it has the files, or 0
	Manifest  *manifest.Manifest // nil if it is unknown
	HasFiles  bool               // the cluster has entries in it
	Rejected  bool               // its directory is held as unknown or emptied
	Deploying bool               // `gatesync deploy` is changing it
	Moving    bool               // `gatesync move` is running

	Unreachable bool // its directory cannot be used
}

// Status describes a Guard at one moment.
type Status struct {
	Dir      string
	Active   bool
	Complete bool   // the copy has held the whole tree, so the node can switch to it
	Current  bool   // it has the newest revision
	Trouble  string // why the last update, switch or return has failed
	Since    time.Time
	Why      string // of the switch while Active, else what is wrong with the mount
	Mount    string // the tree's directory on the mount
	Stalled  bool   // the tree is on the mount, and calls to it hang or fail
	Back     bool   // the tree is on the copy, and the mount answers again
	Returns  bool   // the node goes back by itself

	MountStalled bool // the mount has failed for some seconds, wherever the tree is
	// Outdated is true if the gateway may lack files: the tree was changed after its mount failed, or the mount has lost them.
	Outdated bool
	Due      Action // what a Restarter is to do, if Outage gives it a reason
	Outage   turn.Outage
	// SwitchAt is the latest time at which a switch is due, while the mount has failed.
	SwitchAt time.Time
	Patient  bool // until then, a switch needs a reason
}

// failing reports whether the tree is on a mount that has failed.
func (s Status) failing() bool { return !s.Active && s.Why != "" }

// Owner is the supervisor of the tree.
type Owner interface {
	Settings() config.Tree
	// Mover returns nil until the tree was opened.
	Mover() *relocate.Mover
	Facts() TreeFacts
	// TakesTurns reports whether the node's Restarter switches the tree.
	TakesTurns() bool
	// RetryHooks runs the hooks again if one has failed.
	RetryHooks()
	// Recall returns what the gateway holds beyond its files. It may wait for a mount that hangs.
	Recall() artifact.Memory
}

// Guard runs the standby copy of one tree, whenever its settings name one.
type Guard struct {
	owner  Owner
	logger *slog.Logger
	watch

	status    atomic.Pointer[Status]
	memory    atomic.Pointer[artifact.Memory]
	lacksCopy atomic.Bool // the tree has none, and its mount is watched all the same
}

// New returns the Guard of a tree.
func New(owner Owner, logger *slog.Logger) *Guard { return &Guard{owner: owner, logger: logger} }

// watch is what the steps have learned about one copy.
type watch struct {
	dir      string
	filling  bool // the first copy may still lack ignored files
	state    State
	prober   *prober
	known    sample    // the last healthy sample of the directory in use
	moved    time.Time // relocate.State.Since, as of the last step
	job      *job      // nil if none runs
	changed  lastChange
	seenUpTo manifest.Revision // the tree's last change while its mount was healthy
	updates  pacer
	collect  pacer
	trouble  [jobKinds]string
}

// Status returns the result of the last step. It is safe for concurrent use.
func (g *Guard) Status() Status {
	s := *cmp.Or(g.status.Load(), &Status{})
	t, mover := g.owner.Settings(), g.owner.Mover()
	if s.Dir != t.Standby {
		s = Status{Dir: t.Standby}
	}
	if mover == nil {
		return s
	}
	at := mover.State()
	if active := onCopy(at, s.Dir); active != s.Active { // the tree has moved since that step
		s = Status{Dir: s.Dir, Active: active, Complete: true}
	}
	if s.Active && at.Directory != relocate.Resolve(s.Dir) { // the setting has changed since the switch
		s.Dir = at.Directory
	}
	if s.Active {
		s.Complete, s.Current, s.Since, s.Mount = true, true, at.Since, at.Previous
		s.Why, s.Returns = cmp.Or(at.Why, "a command has moved the tree"), at.Standby && t.StandbyReturn > 0
	}
	return s
}

// isWatching reports whether the tree is open, and Status describes its copy if it has one.
func (g *Guard) isWatching() bool {
	return g.owner.Mover() != nil && (g.owner.Settings().Standby == "" || g.status.Load() != nil)
}

// onCopy reports whether the tree's path leads to the copy, after a switch or a command.
func onCopy(at relocate.State, dir string) bool {
	return at.Standby || dir != "" && at.Directory == relocate.Resolve(dir)
}

// complete reports whether the copy has held the whole tree. A copy that the tree has left has.
func (g *Guard) complete(at relocate.State, health Health) bool {
	switch place := at.Places[relocate.Resolve(g.dir)]; {
	case g.dir == "":
		return false
	case !place.Left.IsZero():
		return true
	case !place.Filled:
		g.filling = true
	case g.updates.ran && health == Healthy: // the mount has lasted until the ignored files were copied
		g.filling = false
	}
	return !g.filling
}

// Run works until ctx ends. The tree must have been opened.
func (g *Guard) Run(ctx context.Context) {
	defer g.stopJob()
	defer periodic.InBackground(ctx, g.keepRecalling)()
	periodic.Every(ctx, StepInterval, func() { g.step(ctx) })
}

// keepRecalling runs beside the steps, which must not wait for the mount.
func (g *Guard) keepRecalling(ctx context.Context) {
	_ = await.Repeat(ctx, nil, func() <-chan time.Time { // it ends with ctx
		if g.owner.TakesTurns() {
			g.memory.Store(new(g.owner.Recall()))
		}
		return periodic.Next(StepInterval)
	})
}

func (g *Guard) recalled() artifact.Memory { return *cmp.Or(g.memory.Load(), &artifact.Memory{}) }

// step probes the mount, and starts the work that is due. Work runs beside the steps, one job at a time.
func (g *Guard) step(ctx context.Context) {
	t := g.owner.Settings()
	if t.Standby != g.dir {
		g.stopJob()
		g.watch = watch{dir: t.Standby}
	}
	if g.dir == "" && !g.lacksCopy.Load() {
		g.watch = watch{}
		g.status.Store(nil)
		return
	}
	g.reapJob()

	at, tree := g.owner.Mover().State(), g.owner.Facts()
	g.changed = g.changed.next(tree)
	tree.Revision = g.changed.revision
	if !at.Since.Equal(g.moved) {
		g.noteMove(at.Since)
	}

	health := g.health(at, tree)
	if health == Healthy {
		g.seenUpTo = tree.Revision
	}
	in := Input{Now: time.Now(), Health: health, Active: onCopy(at, g.dir), Complete: g.complete(at, health)}
	if !g.owner.Mover().State().Since.Equal(at.Since) { // the probe was of a directory that the tree has left
		return
	}

	policy := Policy{After: t.StandbyDelay(), Return: t.StandbyReturn.Std()}
	if !at.Standby || tree.Deploying {
		policy.Return = 0 // what a command has moved stays, and a refused return would be repeated late
	}
	var action Action
	g.state, action = g.state.Next(policy, in)
	if g.owner.TakesTurns() {
		action = Stay
	}

	if g.jobMustYield(action) {
		g.stopJob()
	}
	if g.job == nil && g.dir != "" {
		g.startDueJob(ctx, action, in, at, tree)
	}
	g.publish(in, tree, g.state.Due(policy))
}

// noteMove forgets what is known, because that describes the directory which the tree has left.
// The same is true of an update or a collection that has waited for the move, and ends after it.
func (g *Guard) noteMove(at time.Time) {
	g.moved = at
	g.known = sample{}
	g.updates = pacer{}
	g.collect = pacer{}
	g.trouble = [jobKinds]string{}

	if j := g.job; j != nil && (j.kind == updateJob || j.kind == collectJob) {
		j.isOutdated = true
	}
}

// jobMustYield reports whether the running job is in the way of a move, or uses a mount that has stalled.
// A switch always runs to its end.
func (g *Guard) jobMustYield(action Action) bool {
	if g.job == nil || g.job.kind == switchJob {
		return false
	}
	delaysMove := action != Stay && g.job.kind != returnJob
	stalled := g.state.Failing >= stallTime
	return delaysMove || stalled
}

// startDueJob starts the most urgent work: a move, an update of the copy, or the collection of edits from the mount.
func (g *Guard) startDueJob(ctx context.Context, action Action, in Input, at relocate.State, tree TreeFacts) {
	onHealthyMount := !in.Active && in.Health == Healthy
	mountIsBack := in.Active && in.Health == Healthy && g.state.Answering >= backTime

	switch {
	case action == Switch && tree.Moving && g.trouble[switchJob] != "": // it would cancel the remedy, and fail again
	case action == Switch:
		g.startSwitch(ctx, in.Health)
	case action == Return:
		g.startReturn(ctx)
	case onHealthyMount && g.updates.due(in.Now, tree.Revision):
		g.startUpdate(ctx, tree.Revision)
	case mountIsBack && at.Standby && g.collect.due(in.Now, 0):
		g.startCollect(ctx, at.Previous)
	}
}

// health probes the tree's directory on the mount.
func (g *Guard) health(at relocate.State, tree TreeFacts) Health {
	dir, submounts, active := at.Directory, at.Submounts, onCopy(at, g.dir)
	if active {
		dir, submounts = at.Previous, at.Places[at.Previous].Submounts
	}
	if dir == "" {
		return Unknown
	}
	if g.prober == nil || g.prober.dir != dir || g.prober.submounts != submounts {
		g.prober, g.known = newProber(dir), sample{}
		g.prober.submounts = submounts
	}
	if relocate.Unmounted(dir, submounts) != "" {
		return Unmounted
	}
	s := g.prober.probe()
	if active {
		return s.left(at.Places[dir].Remote)
	}
	if submounts != "" && tree.Manifest != nil {
		tree.HasFiles = false
		tree.Manifest.Under(s.submount, func(manifest.Path, manifest.Node) bool { tree.HasFiles = true; return false })
	}
	health := s.inUse(g.known, tree)
	if health == Healthy {
		g.known = s
	}
	return health
}

// mayHaveMissedChange reports whether nothing shows that the tree's last change came before a failure of the mount.
// The gateway can answer for a change before the next probe is due.
func (g *Guard) mayHaveMissedChange(tree TreeFacts) bool {
	return tree.Revision > max(g.seenUpTo, tree.Answered)
}

// addOutage completes the status of a tree whose mount has failed.
func (g *Guard) addOutage(s *Status, health Health) {
	delay, memory := g.owner.Settings().StandbyDelay(), g.recalled()
	s.Outdated = s.Outdated || memory.Behind
	s.Outage = turn.Outage{
		Lasted: g.state.Failing, IsChosen: delay != config.DefaultStandbyAfter,
		HidesFiles: health.HidesFiles(), LacksChange: s.Outdated, SaveWaits: memory.Saving,
	}

	s.Patient = g.owner.TakesTurns() && !s.Outage.IsChosen && !s.Outage.HidesFiles
	if s.Patient {
		delay = turn.HangTime
	}
	s.SwitchAt = s.Since.Add(delay)
}

func (g *Guard) publish(in Input, tree TreeFacts, due Action) {
	s := Status{
		Active: in.Active, Complete: in.Complete, Current: in.Complete && g.updates.has(tree.Revision),
		Dir: g.dir, Returns: g.owner.Settings().StandbyReturn > 0,
		Stalled: !in.Active && in.Health == Unreachable && g.state.Failing >= stallTime,
		Back:    in.Active && g.state.Answering >= backTime,

		MountStalled: in.Health == Unreachable && g.state.Failing >= stallTime, Due: due,
		Outdated: g.mayHaveMissedChange(tree) || in.Health.HidesFiles(),
	}
	if g.prober != nil {
		s.Mount = g.prober.dir
	}
	if !in.Active && g.state.Failing > 0 {
		s.Why, s.Since = in.Health.String(), in.Now.Add(-g.state.Failing)
		g.addOutage(&s, in.Health)
	}
	for _, trouble := range g.trouble {
		s.Trouble = cmp.Or(trouble, s.Trouble)
	}
	g.status.Store(&s)
}
