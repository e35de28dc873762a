package api

import (
	"context"
	"fmt"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// joinInfoLog has the methods of the log that the service uses.
type joinInfoLog interface {
	Barrier(ctx context.Context) error
	CheckToken(id string, secretDigest []byte, node string) error
	Trees() []machine.TreeInfo
	Members() []cluster.Member
}

// JoinInfoConfig holds the dependencies of the JoinInfo service.
type JoinInfoConfig struct {
	Log   joinInfoLog
	Ready func(context.Context) error // waits until this node knows the cluster's trees
	Trees []config.Tree               // of this node
	// CurrentTrees replaces Trees, for a node whose trees change. It may be nil.
	CurrentTrees func() []config.Tree
	Refusals     *transport.Refusals
	Gateway      func(tree string) (kind string)                        // may be nil
	Listing      func(tree string, after manifest.Path) *pb.TreeListing // for a dry run; may be nil
}

// joinInfoServer describes the cluster to nodes that have a token. A caller without a
// valid token learns nothing.
type joinInfoServer struct {
	pb.UnimplementedJoinInfoServer
	cfg JoinInfoConfig
}

// NewJoinInfo returns the service that nodes ask before they join.
func NewJoinInfo(cfg JoinInfoConfig) pb.JoinInfoServer { return &joinInfoServer{cfg: cfg} }

// Describe returns the trees, and the names and addresses of the members.
func (s *joinInfoServer) Describe(ctx context.Context, req *pb.DescribeRequest) (_ *pb.DescribeResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	defer func() { noteRefusal(ctx, s.cfg.Refusals, err) }()
	node := ""
	if csr := req.GetCsrDer(); len(csr) > 0 {
		id, err := transport.IDOfKey(csr)
		if err != nil {
			return nil, invalid("%v", err)
		}
		node = string(id)
	}
	// The token may be newer than what this member has read of the log.
	if err := s.cfg.Log.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("this member cannot check the token now; try again in a moment: %w", cluster.ErrNoQuorum)
	}
	if err := s.cfg.Log.CheckToken(req.GetTokenId(), transport.SecretDigest(req.GetSecret()), node); err != nil {
		return nil, denied("%s", tokenAdvice(err))
	}
	if err := s.cfg.Ready(ctx); err != nil {
		return nil, fmt.Errorf("this member has not read the cluster's log yet; try again in a moment: %w", cluster.ErrNoQuorum)
	}
	res := &pb.DescribeResponse{}
	if s.cfg.Listing != nil {
		res.Listing = s.cfg.Listing(req.GetListTree(), manifest.Path(req.GetListAfter()))
	}
	for _, known := range s.cfg.Log.Trees() {
		own, _ := lists.Find(currentTrees(s.cfg.Trees, s.cfg.CurrentTrees), func(t config.Tree) bool { return t.Name == known.Name })
		tree := &pb.DescribedTree{Name: known.Name, Path: own.Path}
		if s.cfg.Gateway != nil {
			tree.Gateway = s.cfg.Gateway(known.Name)
		}
		res.Trees = append(res.Trees, tree)
	}
	for _, m := range s.cfg.Log.Members() {
		if string(m.ID) == node { // its answer was lost, and it joins once more
			continue
		}
		res.Names = append(res.Names, m.Name)
		if m.Role != cluster.Follower {
			res.RaftAddresses = append(res.RaftAddresses, m.Address)
		}
	}
	return res, nil
}

func noteRefusal(ctx context.Context, refusals *transport.Refusals, err error) {
	if err != nil {
		refusals.Note(remoteHost(ctx), "join", err)
	}
}
