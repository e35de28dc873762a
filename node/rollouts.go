package node

import (
	"context"
	"io"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/rollout/control"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

func (n *replication) rollouts() *control.RolloutControl {
	return &control.RolloutControl{
		Self: n.file.Node, Log: n.log, Gateways: n.gateways(), Logger: n.logger, Now: time.Now,
		Has: n.blobs.Has, Fetch: n.carrier.Fetch, Spread: n.carrier.Spread, References: n.references,
	}
}

// references goes by the preset of most members, because the leader may lack the tree.
func (n *replication) references(tree string) kind.References {
	preset := lists.OfTree(n.own.CommonRules(), tree).GetPreset()
	gateway, refers := kinds.Named(preset).(kind.Referring)
	if !refers || rules.Of(n.log.Rules(), tree).Value(rules.References) != rules.ReferencesHold {
		return nil
	}
	return gateway.References(func(d manifest.Digest) (io.ReadCloser, error) { return n.blobs.Open(d) })
}

func (n *replication) gateways() control.Gateways {
	return control.Gateways{
		Self: n.file.Node, Members: n.log.Members, Peers: n.peers, Own: n.trees.States, Now: time.Now,
		Drained: n.outOfBalancer, Balancer: func() *pb.BalancerState { return n.restarter.Balancer() }, Shares: n.log.Shares,
	}
}

// compareSites asks another member's gateway. That of a drained one may be under maintenance, so it has no opinion.
func (n *replication) compareSites(ctx context.Context, id cluster.NodeID, req *pb.CompareSitesRequest) (*pb.CompareSitesResponse, error) {
	router := n.routes.Load()
	if h, _ := n.peers.Last(id); router == nil || h.State.GetDrained() {
		return &pb.CompareSitesResponse{}, nil
	}
	member, err := router.Client(string(id))
	if err != nil {
		return nil, err
	}
	return member.CompareSites(ctx, req)
}
