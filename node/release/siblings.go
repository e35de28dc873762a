package release

import (
	"fmt"
	"sync"

	"github.com/gatesync/gatesync/internal/gateway"
)

// This file coordinates the trees that reload one gateway.

// siblings returns the runners of the other trees that have the same apply and pid_file.
func (r *hookRunner) siblings() (all []*hookRunner) {
	if own := r.cfg.Hooks; own.PIDFile != "" && own.Apply != "" {
		for key := range r.cfg.Shared.Range {
			if o, ok := key.(*hookRunner); ok && o != r && o.cfg.Hooks.PIDFile == own.PIDFile && o.cfg.Hooks.Apply == own.Apply {
				all = append(all, o)
			}
		}
	}
	return all
}

// siblingObstacle says what a reload would wrongly load from another tree, or returns "".
func (r *hookRunner) siblingObstacle() (why string) {
	if r.cfg.Hooks.Check != "" { // it reads the other trees as they are on the disk
		return ""
	}
	for _, o := range r.siblings() {
		if o.with(func(t *gateway.Tracker) { why = t.Obstacle() }); why != "" {
			return fmt.Sprintf("%s (in tree %s of the same gateway)", why, o.cfg.Tree)
		}
	}
	return ""
}

// lockReload keeps the reloads of one master apart, because each would take the other's new workers for its own.
func (r *hookRunner) lockReload() (unlock func()) {
	stored, _ := r.cfg.Shared.LoadOrStore(r.cfg.Hooks.PIDFile, new(sync.Mutex))
	if mu, ok := stored.(*sync.Mutex); ok && r.cfg.Hooks.PIDFile != "" {
		mu.Lock()
		return mu.Unlock
	}
	return func() {}
}
