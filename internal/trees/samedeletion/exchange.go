package samedeletion

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/internal/base/pieces"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	keysPerMessage = 32 << 10
	// maxKeys bounds the memory that another member's set takes.
	maxKeys = 16 << 20
)

// Announce adds the digests of this node's deletions to the states of its trees.
func (w *Watcher) Announce(states []*pb.TreeState) []*pb.TreeState {
	for _, t := range states {
		if s := w.announcedSet(t.GetName()); s != nil {
			t.Deletions = []byte(s.digest)
		}
	}
	return states
}

// Serve sends an announced set to another member.
func (w *Watcher) Serve(req *pb.HeldDeletionsRequest, stream grpc.ServerStreamingServer[pb.HeldDeletionsResponse]) error {
	s := w.announcedSet(req.GetTree())
	if s == nil || s.digest != string(req.GetDigest()) {
		return status.Error(codes.NotFound, "this node holds other deletions by now")
	}
	for part := range slices.Chunk(s.keys, keysPerMessage) {
		if err := stream.Send(&pb.HeldDeletionsResponse{Keys: part}); err != nil {
			return err
		}
	}
	return nil
}

// fetch gets an announced set from its node.
func (w *Watcher) fetch(ctx context.Context, tree string, a announcement) (*Set, error) {
	ctx, cancel := context.WithCancel(ctx) // it ends the stream
	defer cancel()
	conn, err := w.Dial.Dial(ctx, a.node)
	if err != nil {
		return nil, err
	}
	stream, err := pb.NewClusterClient(conn).HeldDeletions(ctx, &pb.HeldDeletionsRequest{Tree: tree, Digest: []byte(a.digest)})
	var keys []Key
	err = pieces.Each(stream, err, func(res *pb.HeldDeletionsResponse) error {
		if keys = append(keys, res.GetKeys()...); len(keys) > maxKeys {
			return errors.New("the set is too large")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if s := NewSet(keys); s.digest == a.digest {
		return s, nil
	}
	return nil, errors.New("the set does not have the announced digest")
}
