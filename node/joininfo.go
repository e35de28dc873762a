package node

import (
	"context"

	"github.com/gatesync/gatesync/internal/command/setup"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// maxListing bounds the files of one answer to a joiner, in bytes. entryOverhead is the size of a file without its path and target.
const (
	maxListing    = 3 << 20
	entryOverhead = 80
)

// joinInfo adds the kinds of gateway, and the files for a dry run, to the answer for a joiner whose token is valid.
type joinInfo struct {
	pb.JoinInfoServer
	node *servers
}

// Describe implements pb.JoinInfoServer.
func (s joinInfo) Describe(ctx context.Context, req *pb.DescribeRequest) (*pb.DescribeResponse, error) {
	res, err := s.JoinInfoServer.Describe(ctx, req)
	if err != nil {
		return nil, err
	}
	for _, t := range res.GetTrees() {
		t.Gateway = s.node.gatewayOf(t.GetName())
		for _, own := range s.node.trees.Wanted() {
			if own.Name == t.GetName() && !s.node.gatewayRecorded(own.Name) {
				t.Gateway = setup.KindOf(own)
			}
		}
	}
	if view, known := s.node.log.View(req.GetListTree()); known {
		res.Listing = listFiles(view.Manifest, manifest.Path(req.GetListAfter()), maxListing)
		for _, r := range s.node.report.CommonRules() {
			if r.GetTree() == req.GetListTree() {
				res.Listing.Preset, res.Listing.Ignore = r.GetPreset(), r.GetIgnore()
			}
		}
	}
	return res, nil
}

// listFiles returns the files and links that follow a path, until they have room bytes.
func listFiles(m *manifest.Manifest, after manifest.Path, room int) *pb.TreeListing {
	listing := &pb.TreeListing{}
	m.All(func(p manifest.Path, n manifest.Node) bool {
		if n.Entry.IsLeaf() && manifest.Compare(p, after) > 0 {
			listing.Files = append(listing.Files, &pb.TreeListing_File{Path: []byte(p), Entry: proto.FromEntry(n.Entry)})
			room -= len(p) + len(n.Entry.Target) + entryOverhead
		}
		return room > 0
	})
	listing.More = room <= 0
	return listing
}
