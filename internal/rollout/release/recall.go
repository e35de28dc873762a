package release

import (
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// Recall returns what the gateway holds beyond its files, as far as it tells. It may wait for a look at a mount that hangs.
func (g *Gate) Recall() artifact.Memory {
	if follower, recalls := g.cfg.Follower.(artifact.Recaller); recalls {
		return follower.Recall()
	}
	return artifact.Memory{}
}

// Answered returns the last revision of which the gateway had no file left to load, or 0 if it does not tell. It never waits.
func (g *Gate) Answered() manifest.Revision {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.following.answered
}
