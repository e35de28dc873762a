package loop

import (
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// State survives a restart. The executor loads it and passes it to New.
type State struct {
	Ancestors *AncestorMap // nil: none
	Notes     map[manifest.Path]Note
	// Rewritten has the times at which files were written again with the content of their ancestors, in Unix nanoseconds.
	Rewritten map[manifest.Path]int64
	// Joiner is true if this tree has never agreed with the log, so the cluster does not know
	// its files.
	Joiner bool
	// Lost, with Joiner: it did agree, and the records of that are lost. Everything
	// that differs from the log is held, because the newer side is unknown.
	Lost bool
	// Aside, with Joiner: files that the log does not have are saved as conflicts instead of
	// being held, because they belong to an earlier incarnation of the cluster.
	Aside bool
	// Closed is true if the tree took no edits in the last run. Edits made then are held, even
	// if the tree takes edits now.
	Closed bool
	// Outside, with Closed: the node was no member meanwhile. Files that differ get the cluster's version, and new ones are held.
	Outside bool
	// EarlierRules has the rules for ignored paths of the runs since the last Opened, if they have changed.
	EarlierRules []*manifest.Ignore
	// Followed is the revision up to which the disk has followed the log, as the last
	// Follow said.
	Followed manifest.Revision
	// Begun, with Joiner: changes may have been proposed or materialized since the
	// node joined. The log was at Followed then, and later revisions are news to the
	// disk.
	Begun bool
	// Reached is the newest revision that the disk may hold, as the last Apply said.
	Reached manifest.Revision
	// SameBoot is true if the machine has not lost power since the last Follow, so the disk
	// still holds everything that was seen on it.
	SameBoot bool
	// MountsKnown is true if the ancestors say which files were mounted, as since the last Follow.
	// Earlier versions did not record it.
	MountsKnown bool

	// Removed has the revisions after Followed at which steps have removed paths.
	Removed map[manifest.Path]manifest.Revision `json:",omitempty"`
	// Sent has the times of the last changesets that earlier runs have proposed from this directory since the machine's boot.
	Sent []int64 `json:",omitempty"`

	// FoundUnconfirmed has the files that were seen before a leader had confirmed the log, and that the ancestors do not know.
	// It is not stored. The loop changes this map, so the same one can be given to the next loop of the tree. It may be nil.
	FoundUnconfirmed map[manifest.Path]manifest.Entry `json:"-"`
}

// Floor returns the revision that the log must reach before it says anything about
// this disk. After a restart Raft replays older revisions first.
func (st State) Floor() manifest.Revision {
	floor := max(st.Followed, st.Reached)
	if st.Ancestors != nil {
		for _, a := range st.Ancestors.All {
			floor = max(floor, a.Revision)
		}
	}
	return floor
}

// News returns the changes of a commit that are news to the state with which a
// run began. For a joiner, revisions from before it joined are no news. A file
// that was once committed and removed is as unknown as any other file.
func (st State) News(c manifest.Commit) []manifest.Committed {
	if st.Joiner && !st.Begun {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Changes), func(ch manifest.Committed) bool {
		a, ok := st.Ancestors.Get(ch.Path)
		return ok && a.Revision >= c.Revision || st.Removed[ch.Path] >= c.Revision
	})
}
