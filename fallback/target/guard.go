package target

import (
	"slices"

	"github.com/gatesync/gatesync/internal/loss"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// judgeDeletions asks the deletion guard about the entries that may be deleted. It returns them, or
// holds all of them.
func (d *planner) judgeDeletions(leaving []*worktree.Surveyed) []*worktree.Surveyed {
	if d.policy != DeleteHeld && !d.alwaysGuard || d.committedDeletes || !slices.ContainsFunc(leaving, isFile) {
		return leaving
	}
	change := d.netChange(leaving)
	verdict := loss.Judge(d.limit, change)
	if !verdict.Hold {
		d.plan.excused = len(change.Missing) - (verdict.Lost - d.recent)
		return leaving
	}
	for _, f := range change.New {
		d.plan.addedInHold = append(d.plan.addedInHold, []byte(f.Path))
	}
	for _, v := range leaving {
		if v.Entry.IsDir() {
			d.keepParents(v.Path)
		} else {
			d.hold(v, whyMass)
		}
	}
	return nil
}

// netChange describes this push together with the held ones before it. The files that those have added
// are still new, because otherwise the second push of a wrong folder would find a larger tree and pass.
func (d *planner) netChange(leaving []*worktree.Surveyed) loss.Change {
	c := loss.Change{LostBefore: d.recent, NewRoot: true}
	added := map[manifest.Path]bool{}
	for _, p := range d.addedInHold {
		added[manifest.Path(p)] = true
	}
	for _, v := range leaving {
		if isFile(v) {
			c.Missing = append(c.Missing, loss.Missing{File: fileOf(v.Path, v.Entry)})
		}
	}
	var kept []loss.File
	for i := range d.disk {
		switch v := &d.disk[i]; {
		case !isFile(v) || d.gone[v.Path]: // a file that only the target has does not show that the source is complete
		case added[v.Path]:
			c.New = append(c.New, loss.New{File: fileOf(v.Path, v.Entry)})
		default:
			kept = append(kept, fileOf(v.Path, v.Entry))
		}
	}
	for _, w := range d.wants {
		if v := surveyedAt(d.disk, w.path); !w.entry.IsDir() && w.unfit == "" && (v == nil || !isFile(v)) {
			c.New = append(c.New, loss.New{File: fileOf(w.path, w.entry)})
		}
	}
	c.Kept, c.Present = len(kept), slices.Values(kept)
	return c
}

// isFile reports whether a survey has found a file or a link.
func isFile(v *worktree.Surveyed) bool { return v.Result == loop.Seen && !v.Entry.IsDir() }

func fileOf(p manifest.Path, e manifest.Entry) loss.File {
	return loss.File{Path: p, Content: loss.ContentOf(e)}
}
