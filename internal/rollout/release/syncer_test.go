package release

import "github.com/gatesync/gatesync/syncer"

// A Gate asks its Syncer for this at run time, because that released interface cannot grow.
var _ holder = (*syncer.Syncer)(nil)
