package client

import (
	"context"

	"github.com/gatesync/gatesync/manifest"
)

// Guarded returns an edit that commits its changes only if accept returns nil for them. Commit
// asks again whenever it plans again.
func (e Edit) Guarded(accept func([]manifest.Committed) error) Edit {
	plan := e.plan
	e.plan = func(ctx context.Context) ([]manifest.Committed, error) {
		changes, err := plan(ctx)
		if err != nil {
			return nil, err
		}
		return changes, accept(changes)
	}
	return e
}
