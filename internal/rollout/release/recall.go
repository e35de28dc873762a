package release

import "github.com/gatesync/gatesync/internal/kinds/artifact"

// Recall returns what the gateway holds beyond its files, as far as it tells. It may wait for a look at a mount that hangs.
func (g *Gate) Recall() artifact.Memory {
	if follower, recalls := g.cfg.Follower.(artifact.Recaller); recalls {
		return follower.Recall()
	}
	return artifact.Memory{}
}
