package loop

import "github.com/gatesync/gatesync/manifest"

// Rebase moves a State from a log that its node has given up to the cluster's. The ancestors keep their entries,
// because they describe the disk. So the next comparison tells an edit from a file that the cluster has changed.
type Rebase struct {
	Shared manifest.Revision // the last revision of both logs
	To     manifest.View     // the tree in the cluster's log
}

// Rebased has the parts of a State that a Rebase changes. State.Reached is 0 afterwards.
type Rebased struct {
	Ancestors map[manifest.Path]Ancestor
	Notes     map[manifest.Path]Note
	Followed  manifest.Revision
}

// Of returns nil if the state is valid as it is.
func (r Rebase) Of(st State) *Rebased {
	if st.Floor() <= r.Shared {
		return nil
	}

	ancestors := map[manifest.Path]Ancestor{}
	for p, was := range st.Ancestors.All {
		if is := r.ancestor(p, was); is != was {
			ancestors[p] = is
		}
	}

	notes := map[manifest.Path]Note{}
	for p, n := range st.Notes {
		was, _ := st.Ancestors.Get(p)
		is, hasMoved := ancestors[p]
		switch {
		case hasMoved && n.Base == was.Revision:
			n.Base = is.Revision
		case n.Base > r.Shared && n.Base != was.Revision:
			n.Base = r.Shared
		default:
			continue
		}
		notes[p] = n
	}
	return &Rebased{Ancestors: ancestors, Notes: notes, Followed: r.followed(st)}
}

// ancestor returns the ancestor with the revision of an equal committed entry. Any other committed entry is newer than it.
func (r Rebase) ancestor(p manifest.Path, a Ancestor) Ancestor {
	committed, isCommitted := r.To.Manifest.Get(p)
	switch {
	case committed.Entry.Same(a.Entry):
		a.Revision, a.Author = committed.Revision, committed.Author
	case isCommitted:
		a.Revision = min(a.Revision, r.Shared, committed.Revision-1)
	default:
		a.Revision = min(a.Revision, r.Shared)
	}
	return a
}

// followed passes over the revisions since the logs have parted. The one that repeats this disk's own past would otherwise
// be news to it, and a conflict for a file that was deleted and written again. The ancestors still show each path that differs.
func (r Rebase) followed(st State) manifest.Revision {
	switch {
	case st.Joiner:
		return min(st.Followed, r.Shared)
	case r.To.Rollout != nil:
		return r.To.Rollout.Base
	}
	return r.To.Revision
}
