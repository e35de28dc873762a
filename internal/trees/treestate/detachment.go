package treestate

import (
	"errors"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
)

// Detachment detaches trees ahead of a change of the settings that may still fail. The zero value is ready.
type Detachment struct{ marked []Files }

// Add detaches a tree.
func (d *Detachment) Add(f Files) error {
	if !f.Detached() {
		d.marked = append(d.marked, f)
	}
	return f.Detach()
}

// Undo gives the trees their directories back, except for those that were detached before.
func (d *Detachment) Undo() (err error) {
	for _, f := range d.marked {
		err = errors.Join(err, atomicfile.Remove(f.dir.DetachedPath(f.tree)))
	}
	d.marked = nil
	return err
}
