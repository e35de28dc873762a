package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// conflict is a recorded conflict: the path and the entry that lost.
type conflict struct {
	path manifest.Path
	lost manifest.Entry
}

// applyRun is the state of one loop.Apply.
type applyRun struct {
	n       *node
	steps   []loop.Step
	ended   map[manifest.Path]loop.StepOutcome // while they were staged
	results []loop.StepResult
	updates []loop.Update
}

// apply executes the steps one after another, each at its own time, so that gateways act
// and crashes happen between them. Content that is saved as a conflict is durable before the first
// step.
func (n *node) apply(e loop.Apply) {
	n.begin(e.Begun, func() { n.applyNow(e) })
}

func (n *node) applyNow(e loop.Apply) {
	steps := e.Steps
	n.saved.reached = max(n.saved.reached, e.Reached)
	for _, s := range steps {
		if s.Aside != nil {
			n.rules.checkConflict(n, s)
			n.saveConflict(s.Path, s.Aside.Lost)
		}
	}
	a := &applyRun{n: n, steps: steps, ended: n.stage(steps)}
	a.next()
}

func (a *applyRun) next() {
	if len(a.results) == len(a.steps) {
		a.n.later(2*time.Millisecond, a.finish)
		return
	}
	a.n.later(2*time.Millisecond, func() {
		s := a.steps[len(a.results)]
		res := loop.StepResult{Path: s.Path}
		switch {
		case !a.n.hasRoot():
			res.Outcome = loop.StepFailed
		case a.ended[s.Path] != 0:
			res.Outcome = a.ended[s.Path]
		case !a.n.mayWrite() && !s.Ordered:
			res.Outcome = loop.StepSurprise
		default:
			if d := a.n.stallDelay(); d > 0 {
				a.n.w.after(d, a.n.whileRunning(func() {
					res.Outcome = a.n.mergingStep(s, a.n.lateStep)
					a.recordResult(s, res)
				}))
				return
			}
			res.Outcome = a.n.mergingStep(s, a.n.step)
		}
		a.recordResult(s, res)
	})
}

// recordResult records the outcome of a step and begins the next one.
func (a *applyRun) recordResult(s loop.Step, res loop.StepResult) {
	if res.Outcome == loop.StepDone {
		if s.Op != loop.Remove {
			res.Ancestor = a.n.ancestor(s)
		}
		a.updates = append(a.updates, loop.Update{Path: s.Path, Ancestor: res.Ancestor})
		a.n.journalStep(s, a.updates[len(a.updates)-1])
	}
	a.results = append(a.results, res)
	a.n.maybeCrash()
	a.next()
}

// finish flushes the disk, saves the new ancestors, and then reports the results.
func (a *applyRun) finish() {
	n := a.n
	if !n.hasRoot() {
		a.updates = nil
		clear(n.journals.placed)
		for k := range a.results {
			a.results[k].Outcome = loop.StepFailed
		}
	} else {
		n.disk.flush()
	}
	n.persist(job{updates: a.updates, steps: true, done: func() { n.post(loop.Applied{Results: a.results}) }})
}

func (n *node) ancestor(s loop.Step) *loop.Ancestor {
	var stamp loop.Stamp
	if i := n.disk.at[s.Path]; i != nil {
		stamp = i.seen()
		stamp.Racy = s.Op == loop.SetMode && n.racy(i)
	}
	return new(s.Ancestor(stamp))
}

// step executes one step as the real executor does.
func (n *node) step(s loop.Step) loop.StepOutcome {
	d := n.disk
	i := d.at[s.Path]
	n.rules.step(n, s)
	n.checkIgnored(s)
	if !d.isDir(s.Path.Dir()) {
		if s.Op == loop.Remove {
			return loop.StepDone
		}
		return loop.StepSurprise
	}
	if s.Op == loop.Remove && i == nil {
		return loop.StepDone
	}
	if s.Op == loop.PutDir && i != nil && i.kind == manifest.Dir {
		d.chmod(i, s.New.Entry.Mode, n.wall())
		return loop.StepDone
	}
	if i != nil && i.kind == manifest.File && i.entry().Same(s.New.Entry) && i.stamp != s.Expect.Stamp && i.writers == 0 {
		i.sync()
		return loop.StepDone // already there
	}
	if o := n.expected(s, i); o != loop.StepDone {
		return o
	}
	n.rules.checkDisplaced(n, s, i)
	n.checkKeepsEdit(s)
	n.w.trace("node %d step %v %q at %d", n.index, s.Op, s.Path, s.New.Revision)
	if s.Op == loop.SetMode {
		d.chmod(i, s.New.Entry.Mode, n.wall())
		i.sync()
		d.place(s.Path)
		n.rules.placed(n, s.Path)
		return loop.StepDone
	}
	if i != nil && i.kind == manifest.File && !n.leases {
		n.displace(s, i)
	}
	n.place(s)
	return loop.StepDone
}

// expected returns StepDone if the disk has what the step expects. It compares the stamps,
// and the content if the stamps differ.
func (n *node) expected(s loop.Step, i *inode) loop.StepOutcome {
	e := s.Expect.Entry
	switch {
	case i == nil && e.Absent():
		return loop.StepDone
	case i == nil, i.kind != e.Kind:
		return loop.StepSurprise
	case i.kind == manifest.Dir:
		if in := n.disk.below(s.Path); len(in) > 0 {
			if in = slices.DeleteFunc(in, n.ignores); len(in) == 0 {
				return loop.StepLeft
			}
			n.later(time.Millisecond, func() { n.post(loop.Hinted{Paths: in}) })
			return loop.StepSurprise
		}
		return loop.StepDone
	case n.leases && i.writers > 0:
		return loop.StepBusy
	case i.mode != e.Mode && i.kind == manifest.File, int64(len(i.text)) != e.Size:
		return loop.StepSurprise
	case i.kind == manifest.File && !s.Expect.Stamp.Racy && i.stamp == s.Expect.Stamp:
		return loop.StepDone
	case manifest.DigestOf([]byte(i.text)) != e.Digest:
		return loop.StepSurprise
	}
	return loop.StepDone
}

// place puts the committed entry into the tree. The target of a symlink comes from the log.
func (n *node) place(s loop.Step) {
	d, e := n.disk, s.New.Entry
	var i *inode
	switch s.Op {
	case loop.PutFile:
		text, ok := n.store.blobs[e.Digest]
		if !ok {
			n.w.fail("node %d materializes %q without its content", n.index, s.Path)
		}
		i = d.make(e.Kind, e.Mode, text, n.wall())
		i.flushed = text
		i.stamp.MTime += int64(d.inos%1e6) + 1 // between two ticks, so that no later write has the same time
	case loop.PutSymlink:
		i = d.make(e.Kind, e.Mode, e.Target, n.wall())
	case loop.PutDir:
		i = d.make(e.Kind, e.Mode, "", n.wall())
	case loop.Remove:
	default:
		n.w.fail("unexpected op %d", s.Op)
	}
	if i != nil {
		i.restored = s.Ordered
	}
	d.deleted[s.Path] = d.deleted[s.Path] || i == nil && s.Ordered
	d.set(s.Path, i)
	d.place(s.Path)
	n.mayRefuse(s, i)
	n.rules.placed(n, s.Path)
	delete(n.rules.readOnly, s.Path)
	n.markOwnChange(s.Path)
}
