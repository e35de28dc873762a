package report

import (
	"fmt"
	"time"

	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// rebuildPollInterval is how often a caller that waits checks whether a rebuild has ended.
const rebuildPollInterval = 100 * time.Millisecond

// Diverged returns an error while this node's state is not the cluster's.
func (r *Report) Diverged() error {
	if why := r.Divergence.State().GetDiverged(); why != "" {
		return fmt.Errorf("this node's state is not the cluster's (%s); it rebuilds its state from the cluster by itself", why)
	}
	return nil
}

// divergenceStatus returns nil for a node whose state is the cluster's.
func divergenceStatus(c *pb.StateCheck) *status.Divergence {
	if c.GetDiverged() == "" {
		return nil
	}
	return &status.Divergence{Why: c.GetDiverged(), Rebuilding: c.GetRebuilding()}
}
