package node

import (
	"errors"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// recordsAhead holds the preloaded records of each tree until the tree is opened.
type recordsAhead map[string]*worktree.RecordsAhead

// readAhead begins to read the records of all trees. The data directory must be locked.
func readAhead(cfg config.Config, bootID string) recordsAhead {
	a := recordsAhead{}
	if datadir.Dir(cfg.DataDir).HasLostChanges() { // the records change before their trees open
		return a
	}
	for _, t := range cfg.Trees {
		a[t.Name] = worktree.ReadAhead(datadir.Dir(cfg.DataDir).Records(t.Name), bootID)
	}
	return a
}

// Close closes the records of the trees that were never opened.
func (a recordsAhead) Close() (err error) {
	for _, records := range a {
		err = errors.Join(err, records.Close())
	}
	return err
}
