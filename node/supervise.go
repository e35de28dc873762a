package node

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/pulse"
)

// supervise starts Options.Supervise as the last part, unless the start has failed.
func (n *process) supervise(s *stages) {
	if n.opts.Supervise == nil || len(s.failed) > 0 {
		return
	}
	s.run("service", 2*time.Second, func(ctx context.Context) error { return n.opts.Supervise(ctx, n.stuckInside) })
}

// stuckInside lists the stuck loops that a restart may help. It leaves out those that work on
// trees, the share or other machines, because a new process would wait for the same mount.
func (n *process) stuckInside() (loops []string) {
	for _, l := range n.loops.Stuck(time.Now()) {
		if l.Scope == pulse.Inside {
			loops = append(loops, l.String())
		}
	}
	return loops
}
