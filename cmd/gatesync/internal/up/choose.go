package up

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/transport"
)

// ofOneCluster returns the members through which this node may join. If they belong to several clusters
// and none has most of the list, it says what the node waits for.
func (m *maker) ofOneCluster(ctx context.Context, seats []seat, members []string) (chosen []string, waitsFor string) {
	if len(members) < 2 || m.Join.Secret.IsZero() { // a token names its cluster
		return members, ""
	}
	clusters := map[string][]string{}
	for _, address := range members {
		if id, err := transport.ClusterAt(ctx, address); err == nil { // otherwise it has just stopped
			clusters[id] = append(clusters[id], address)
		}
	}
	others := slices.DeleteFunc(slices.Clone(seats), func(s seat) bool { return s.self || s.presence == waiting })
	return chooseCluster(clusters, len(others))
}

// chooseCluster takes the addresses of each cluster, and the number of listed nodes that may be members.
func chooseCluster(clusters map[string][]string, listed int) (members []string, waitsFor string) {
	waitsFor = "most of the list to belong to one cluster"
	for _, id := range slices.Sorted(maps.Keys(clusters)) {
		if len(clusters) == 1 || 2*len(clusters[id]) > listed {
			return clusters[id], ""
		}
		waitsFor += "\n  cluster " + cluster.Excerpt(id) + " answers at " + strings.Join(clusters[id], ", ")
	}
	return nil, waitsFor
}
