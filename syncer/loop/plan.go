package loop

import (
	"cmp"

	"github.com/gatesync/gatesync/manifest"
)

// plan is a Step as a work keeps it until it runs. A joiner has one for each file of the
// tree, and most of a Step is empty for a new file.
type plan struct {
	Op              Op
	Ordered, Repair bool
	gathers         bool           // fetching: staged steps wait for its content
	isApart         bool           // applying: not in the Apply of the small steps
	moved           bool           // a removal has the same content, so the step is probably a rename
	New             *manifest.Node // the committed one, if it is equal
	Expect          *Ancestor
	Volume          *Volume // nil: none
	UndoesDeletion  bool
	Gone            manifest.Path
	Aside           *Aside
	Merged          *manifest.Entry
	MTime           int64
}

// nothing is what a plan for a new file expects. It never changes.
var nothing Ancestor

func (l *Loop) plan(s Step) *plan {
	p := &plan{Op: s.Op, Ordered: s.Ordered, Repair: s.Repair, Expect: &nothing, Aside: s.Aside, Merged: s.Merged}
	p.UndoesDeletion = s.UndoesDeletion
	p.Gone = s.Gone
	p.MTime = s.MTime
	p.moved = l.steps.replacements.newNames.has(s.Path)
	p.New = l.view.Manifest.Node(s.Path)
	if p.New == nil || *p.New != s.New {
		p.New = new(s.New)
	}
	if s.Expect != nothing {
		p.Expect = new(s.Expect)
	}
	if s.Volume != (Volume{}) {
		p.Volume = new(s.Volume)
	}
	return p
}

// placed is Step.Placed.
func (p *plan) placed() manifest.Entry { return *cmp.Or(p.Merged, &p.New.Entry) }

// full returns the Step at a path.
func (p *plan) full(at manifest.Path) Step {
	s := Step{Path: at, Op: p.Op, Ordered: p.Ordered, Repair: p.Repair, New: *p.New, Expect: *p.Expect, Aside: p.Aside, Merged: p.Merged}
	s.UndoesDeletion = p.UndoesDeletion
	s.Gone = p.Gone
	s.MTime = p.MTime
	if p.Volume != nil {
		s.Volume = *p.Volume
	}
	return s
}
