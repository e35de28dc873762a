package outbox

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// Edit is the wait of one path for its gateway.
type Edit struct {
	// Entry is the last version that has waited. It is unknown if Since is zero.
	Entry manifest.Entry
	Base  manifest.Revision
	Since time.Time
	// MissingSince is set while the file is missing, and does not count as deleted yet.
	MissingSince time.Time
	SwappedIn    manifest.Path
	// IsOfAnyContent is set for a file without a verdict of its own. A program may write that again faster than it is judged.
	IsOfAnyContent bool
	IsAsked        bool

	// These are from the last decision, and DecidedAt is when that has changed the step.
	Step      artifact.Step
	Successor manifest.Path
	DecidedAt time.Time
}

// IsAbout reports whether the edit has some version. e may be nil.
func (e *Edit) IsAbout(version manifest.Entry) bool {
	if e == nil || e.Since.IsZero() {
		return false
	}
	return e.Entry.Same(version) || e.IsOfAnyContent && e.Entry.Kind == version.Kind
}

// Unit has the paths that share a batch.
type Unit struct {
	paths []manifest.Path // sorted; it may have some that have left
	size  int

	// IsAlone is set if no other edit may share the batch, because the check will refuse it.
	IsAlone bool
	// IsOutdated is set if a judged unit has lost an edit. The rest waits for the next decision.
	IsOutdated bool
	// Deadline is set for a declared unit. After it, the unit waits no longer for an edit that is not ready.
	Deadline time.Time
	// Awaited is the path for which it has last waited, or "".
	Awaited manifest.Path
}

// IsDeclared reports whether the loop has made the unit, and not a decision.
func (u *Unit) IsDeclared() bool { return !u.Deadline.IsZero() }

// Outbox has the edits and the units. Check has the rules between its fields.
type Outbox struct {
	edits  map[manifest.Path]*Edit
	unseen map[manifest.Path]time.Time // the missing files that no decision has named yet
	unitOf map[manifest.Path]*Unit
	units  []*Unit // the oldest first; it may have empty ones

	version uint64
}

// New returns an empty Outbox.
func New() *Outbox {
	return &Outbox{edits: map[manifest.Path]*Edit{}, unseen: map[manifest.Path]time.Time{}, unitOf: map[manifest.Path]*Unit{}}
}

// Version increases whenever an edit begins, ends or gets another version.
func (o *Outbox) Version() uint64 { return o.version }

// Edit returns the edit of a path, or nil. The caller must not change it.
func (o *Outbox) Edit(p manifest.Path) *Edit { return o.edits[p] }

// HasEdits reports whether any path has an edit.
func (o *Outbox) HasEdits() bool { return len(o.edits) > 0 }

// Edits returns all edits, in no order.
func (o *Outbox) Edits() iter.Seq2[manifest.Path, *Edit] { return maps.All(o.edits) }

// Begin records that a version of a path waits. It keeps the step and the time if that version has waited before.
func (o *Outbox) Begin(p manifest.Path, next Edit) {
	e := o.ensure(p, next.SwappedIn)
	if !e.IsAbout(next.Entry) {
		next.SwappedIn = e.SwappedIn
		next.IsAsked = e.IsAsked && !e.MissingSince.IsZero()
		*e = next
	}

	e.Entry, e.MissingSince = next.Entry, time.Time{}
	if !next.Entry.Absent() {
		delete(o.unseen, p)
	}
}

// Miss records that a file has just disappeared. New files wait until a decision has named it.
func (o *Outbox) Miss(p, swappedIn manifest.Path, now time.Time) {
	o.ensure(p, swappedIn).MissingSince = now
	o.unseen[p] = now
}

// EndMissing undoes Miss.
func (o *Outbox) EndMissing(p manifest.Path) {
	if e := o.edits[p]; e != nil && !e.MissingSince.IsZero() {
		e.MissingSince = time.Time{}
		delete(o.unseen, p)
		o.version++
	}
}

func (o *Outbox) ensure(p, swappedIn manifest.Path) *Edit {
	if o.edits[p] == nil {
		o.edits[p] = &Edit{}
	}
	if swappedIn != "" {
		o.edits[p].SwappedIn = swappedIn
	}

	o.version++
	return o.edits[p]
}

// Ask records that a command waits for all present edits.
func (o *Outbox) Ask() {
	for _, e := range o.edits {
		e.IsAsked = true
		o.version++
	}
}

// Drop forgets a path that is committed, held or undone.
func (o *Outbox) Drop(p manifest.Path) {
	if o.edits[p] != nil {
		delete(o.edits, p)
		delete(o.unseen, p)
		o.version++
	}
	o.leave(p)
}

func (o *Outbox) leave(p manifest.Path) {
	if u := o.unitOf[p]; u != nil {
		delete(o.unitOf, p)
		u.size--
		u.IsOutdated = !u.IsDeclared()
	}
}

// Decide takes the decisions of a round, and returns the paths whose step has changed.
// A decision about another version of its path has no effect, and keeps the rest of its unit back.
func (o *Outbox) Decide(decisions []artifact.Decision, now time.Time) (changed []manifest.Path) {
	var units [][]artifact.Decision
	indexOf := map[int]int{}

	for _, d := range decisions {
		if d.New.Absent() {
			delete(o.unseen, d.Path)
		}
		if o.take(d, now) {
			changed = append(changed, d.Path)
		}
		if !d.Step.Sends() {
			continue
		}

		i, isKnown := indexOf[d.Unit]
		if !isKnown || d.Unit == 0 || d.IsMalformed {
			i = len(units)
			units = append(units, nil)
		}
		if !d.IsMalformed {
			indexOf[d.Unit] = i
		}
		units[i] = append(units[i], d)
	}

	for _, members := range units {
		o.regroup(members)
	}
	return changed
}

// take gives an edit its step, and reports whether that is another one. The loop carries out a hold, and drops the edit then.
func (o *Outbox) take(d artifact.Decision, now time.Time) bool {
	e := o.edits[d.Path]
	if !e.IsAbout(d.New) || d.IsUnsettled || e.Step == artifact.Discard {
		return false
	}

	step := d.Step
	if step == artifact.Hold {
		step = artifact.AwaitPoll
	}
	e.Successor = d.Successor
	if step == e.Step {
		return false
	}

	e.Step, e.DecidedAt = step, now
	return true
}

// regroup makes a unit of some decisions. One edit needs none, unless it must travel alone.
func (o *Outbox) regroup(members []artifact.Decision) {
	u := &Unit{IsAlone: members[0].IsMalformed}
	for _, d := range members {
		switch earlier := o.unitOf[d.Path]; {
		case earlier != nil && earlier.IsDeclared():
		case !o.edits[d.Path].IsAbout(d.New):
			u.IsOutdated = true
		default:
			o.leave(d.Path)
			u.paths = append(u.paths, d.Path)
		}
	}

	if len(u.paths) > 1 || u.IsAlone || u.IsOutdated {
		o.add(u)
	}
}

// Declare makes one unit of some paths until a deadline. They leave their earlier units.
func (o *Outbox) Declare(paths []manifest.Path, deadline time.Time) {
	for _, p := range paths {
		o.leave(p)
	}
	o.add(&Unit{paths: slices.Clone(paths), Deadline: deadline})
}

func (o *Outbox) add(u *Unit) {
	slices.SortFunc(u.paths, manifest.Compare)
	u.paths = slices.Compact(u.paths)
	u.size = len(u.paths)
	for _, p := range u.paths {
		o.unitOf[p] = u
	}
	o.units = append(o.units, u)
}

// UnitOf returns the unit of a path, or nil if the path may leave by itself.
func (o *Outbox) UnitOf(p manifest.Path) *Unit { return o.unitOf[p] }

// Paths returns the paths that a unit has now, in their order.
func (o *Outbox) Paths(u *Unit) []manifest.Path {
	if len(u.paths) > u.size {
		u.paths = slices.DeleteFunc(slices.Clone(u.paths), func(p manifest.Path) bool { return o.unitOf[p] != u })
	}
	return u.paths
}

// Units returns the units, the oldest first. It dissolves the declared ones whose deadline has passed.
func (o *Outbox) Units(now time.Time) []*Unit {
	for _, u := range o.units {
		if u.IsDeclared() && !now.Before(u.Deadline) {
			for _, p := range o.Paths(u) {
				o.leave(p)
			}
		}
	}

	o.units = slices.DeleteFunc(o.units, func(u *Unit) bool { return u.size == 0 })
	return slices.Clone(o.units)
}

// FirstUnseen returns a file that was missing by some time, and that no decision has named yet, or "".
func (o *Outbox) FirstUnseen(by time.Time) (first manifest.Path) {
	for p, since := range o.unseen {
		if !since.After(by) && (first == "" || p < first) {
			first = p
		}
	}
	return first
}

// Check returns the first rule that does not hold, or nil. hasWork reports whether the loop works on a path.
func (o *Outbox) Check(hasWork func(manifest.Path) bool) error {
	sizes := map[*Unit]int{}
	for p, u := range o.unitOf {
		_, isListed := slices.BinarySearchFunc(u.paths, p, manifest.Compare)
		switch sizes[u]++; {
		case !isListed || !slices.Contains(o.units, u):
			return fmt.Errorf("%q has a unit that lacks it", p)
		case !hasWork(p):
			return fmt.Errorf("%q is in a unit, and has no work", p)
		case !u.IsDeclared() && o.edits[p] == nil:
			return fmt.Errorf("%q is in a judged unit, and has no edit", p)
		}
	}

	for _, u := range o.units {
		if u.size != sizes[u] {
			return fmt.Errorf("the unit %v counts %d paths, and has %d", u.paths, u.size, sizes[u])
		}
	}
	for p := range o.edits {
		if !hasWork(p) {
			return fmt.Errorf("%q waits for its gateway, and has no work", p)
		}
	}
	for p := range o.unseen {
		if o.edits[p] == nil {
			return fmt.Errorf("%q is missing, and has no edit", p)
		}
	}
	return nil
}
