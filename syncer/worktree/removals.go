package worktree

import (
	"slices"

	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// A removed path has no ancestor that could say which revision the disk has reached there. So the records list the removals
// until metaFollowed covers them. Otherwise a start would remove a file again that a user has put back.

// metaRemoved has the last removals, the oldest first.
const metaRemoved = "removed"

// maxRemovals bounds that list, because one stuck path holds metaFollowed back.
const maxRemovals = loop.ApplyMost

// removal is a step that has removed a path.
type removal struct {
	path     manifest.Path
	revision manifest.Revision
}

// writeRemovals adds the removals of a job, and drops those that its Followed covers.
func (j Job) writeRemovals(meta *sealed.Bucket) error {
	if len(j.removals) == 0 && j.Followed == 0 {
		return nil
	}

	listed, err := readRemovals(meta)
	if err != nil || len(listed)+len(j.removals) == 0 {
		return err
	}
	listed = slices.DeleteFunc(append(listed, j.removals...), func(r removal) bool { return r.revision <= j.Followed })
	if len(listed) == 0 {
		return meta.Delete([]byte(metaRemoved))
	}

	e := newEncoder()
	for _, r := range listed[max(0, len(listed)-maxRemovals):] {
		e.str(string(r.path))
		e.uint(uint64(r.revision))
	}
	return meta.Put([]byte(metaRemoved), e.b)
}

func readRemovals(meta *sealed.Bucket) (listed []removal, err error) {
	value, err := meta.Get([]byte(metaRemoved))
	if value == nil || err != nil {
		return nil, err
	}

	d := newDecoder(value)
	for len(d.b) > 0 {
		listed = append(listed, removal{path: manifest.Path(d.str()), revision: manifest.Revision(d.uint())})
	}
	return listed, d.end("removals")
}

// loadRemoved returns loop.State.Removed for a state whose other fields are loaded.
// An earlier version may have forgotten the disk without clearing the list, so only revisions that the disk has reached count.
func loadRemoved(meta *sealed.Bucket, st loop.State) (removed map[manifest.Path]manifest.Revision, err error) {
	listed, err := readRemovals(meta)
	for _, r := range listed {
		if r.revision <= st.Followed || r.revision > st.Reached {
			continue
		}
		if removed == nil {
			removed = map[manifest.Path]manifest.Revision{}
		}
		removed[r.path] = r.revision
	}
	return removed, err
}
