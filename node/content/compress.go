package content

import (
	"context"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/pulse"
)

// compressFormat is the first format of the log that no version without compressed stores
// takes part in, except for versions that were never released. Until the cluster uses it,
// this node may go back to the older version, which could not open a compressed store.
const compressFormat = 4

// FormatLog is what CompressLater needs of the log.
type FormatLog interface {
	Format() uint32
	Watch() (ch <-chan struct{}, stop func())
}

// CompressLater makes the store compress small blobs as soon as this node cannot go back to
// an older version anyway.
func (b *Store) CompressLater(ctx context.Context, log FormatLog) error {
	_ = await.Watch(ctx, log.Watch, func() bool {
		defer pulse.Idle(ctx)
		return log.Format() >= compressFormat && b.Compress() == nil // it fails if the disk is full
	})
	return nil
}
