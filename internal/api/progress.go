package api

import (
	"context"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/internal/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// progressOf returns how far the job of a context is.
func progressOf(ctx context.Context) *pb.Progress {
	w := work.Of(ctx)
	return &pb.Progress{Tree: w.Tree, Done: w.Done.Items, Total: w.Total.Items, BytesDone: w.Done.Bytes, BytesTotal: w.Total.Bytes}
}

// sendProgress calls send every progressInterval with how far the job of a context is. The
// caller has to call the returned function, which waits for the last send.
func sendProgress(ctx context.Context, send func(*pb.Progress)) (stop func()) {
	return periodic.InBackground(ctx, func(ctx context.Context) {
		if await.For(ctx, progressInterval) == nil { // a short job sends no progress
			periodic.Every(ctx, progressInterval, func() { send(progressOf(ctx)) })
		}
	})
}

// planVerify says how much a verify will read.
func (s *localService) planVerify(ctx context.Context, list []*trees.Tree, blobs bool) {
	for _, t := range list {
		if view, ok := s.cfg.Log.View(t.Config.Name); ok {
			for _, n := range view.Manifest.All {
				work.Plan(ctx, work.Amount{Items: 1, Bytes: uint64(n.Entry.Size)})
			}
		}
	}
	if blobs {
		have := s.cfg.Blobs.Stats()
		work.Plan(ctx, work.Amount{Items: uint64(have.Blobs), Bytes: uint64(have.Bytes)})
	}
}
