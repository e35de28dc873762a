package release

import "github.com/gatesync/gatesync/syncer"

// Without these methods the daemon's hooks would silently get a plainSyncer. The assertion is in a test
// file, because the layers do not let this package import the syncer.
var _ placer = (*syncer.Syncer)(nil)
