package worktree

import (
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/store/sealed"
)

// copyCount is the result of CountCopies for one version of the records.
type copyCount struct{ version, all, routine int }

// CountCopies returns the number of saved copies, and how many of them are no conflicts.
// It reads them only if the records have changed, because a node asks every second.
func (t *Tree) CountCopies() (all, routine int, err error) {
	count := t.copies.Load()
	err = t.records.db.View(func(tx *sealed.Tx) error {
		if count != nil && count.version == tx.Version() {
			return nil
		}
		count = &copyCount{version: tx.Version()}
		return tx.Bucket(bucketConflicts).ForEach(func(k, v []byte) error {
			c, err := decodeConflict(string(k), v)
			count.all++
			if !c.Why.IsConflict() {
				count.routine++
			}
			return err
		})
	})
	if err != nil {
		return 0, 0, err
	}
	t.copies.Store(count)
	return count.all, count.routine, nil
}

// UnresolvedCopies lists the saved copies of edits that no user or setting has given up, and that no revision has.
func (t *Tree) UnresolvedCopies() ([]Conflict, error) {
	all, err := t.Conflicts()
	return lists.Filter(all, func(c Conflict) bool { return c.Why.IsUnresolved() && !t.inHistory(c.Path, c.Lost) }), err
}
