package report

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact/wire"
	"github.com/gatesync/gatesync/internal/rollout/ready"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// lackNoticeDelay is how much later than this node another one may notice a refusal of the same moment.
const lackNoticeDelay = time.Second

// treesServedBetter returns the trees of which another gateway runs an artifact that this one lacks. s is the state of its node.
func treesServedBetter(answers []treeAnswer, g ready.Gateway, s *pb.NodeState) (trees []string) {
	for _, a := range answers {
		name := a.tree.Config.Name
		if !slices.Contains(g.Trees, name) {
			continue
		}

		other := lists.Named(s.GetTrees(), name).GetGateway()
		said := wire.Decode(other.GetArtifacts())
		if isOlder := said.Placed == 0 && len(said.FirstAwaited) == 0; isOlder {
			said.Placed = manifest.Revision(other.GetHealthy())
		}
		if said.ServesMore(a.tree.Release.Artifacts().Brief(), g.At.Add(-lackNoticeDelay)) {
			trees = append(trees, name)
		}
	}
	return trees
}
