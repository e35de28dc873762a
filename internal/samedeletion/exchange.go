package samedeletion

import (
	"context"
	"errors"
	"io"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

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
		res := &pb.HeldDeletionsResponse{Keys: make([]uint64, len(part))}
		for i, k := range part {
			res.Keys[i] = uint64(k)
		}
		if err := stream.Send(res); err != nil {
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
	if err != nil {
		return nil, err
	}
	var keys []Key
	for len(keys) <= maxKeys {
		res, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		for _, k := range res.GetKeys() {
			keys = append(keys, Key(k))
		}
	}
	if s := NewSet(keys); s.digest == a.digest {
		return s, nil
	}
	return nil, errors.New("the set does not have the announced digest")
}
