package page

import (
	"context"

	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/internal/report/public"
	"github.com/gatesync/gatesync/internal/report/why"
	"github.com/gatesync/gatesync/internal/web/browse"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// publicAnswer is public.Of for the results of a call.
func publicAnswer[T any](report T, err error) (T, error) { return public.Of(report), err }

// publicNode is the node as a visitor without a session sees it.
type publicNode struct{ overview.Source }

// Status implements the Source.
func (s publicNode) Status(ctx context.Context) (status.Status, error) {
	return publicAnswer(s.Source.Status(ctx))
}

// Held implements the Source.
func (s publicNode) Held(ctx context.Context) ([]*pb.HeldItem, error) {
	return publicAnswer(s.Source.Held(ctx))
}

// Conflicts implements the Source.
func (s publicNode) Conflicts(ctx context.Context) ([]*pb.Conflict, error) {
	return publicAnswer(s.Source.Conflicts(ctx))
}

// Latest implements the Source.
func (s publicNode) Latest(ctx context.Context, limit int) ([]manifest.Commit, error) {
	return publicAnswer(s.Source.Latest(ctx, limit))
}

// publicCluster is the cluster as a visitor without a session sees it.
type publicCluster struct{ browse.Source }

// Members implements the Source.
func (s publicCluster) Members() []browse.Member { return public.Of(s.Source.Members()) }

// History implements the Source.
func (s publicCluster) History(tree string, from manifest.Revision, limit int) []manifest.Commit {
	return public.Of(s.Source.History(tree, from, limit))
}

// Held implements the Source.
func (s publicCluster) Held(ctx context.Context, node string) ([]*pb.HeldItem, error) {
	return publicAnswer(s.Source.Held(ctx, node))
}

// Conflicts implements the Source.
func (s publicCluster) Conflicts(ctx context.Context, node string) ([]*pb.Conflict, error) {
	return publicAnswer(s.Source.Conflicts(ctx, node))
}

// Why implements the Source.
func (s publicCluster) Why(ctx context.Context, tree string, p manifest.Path) (why.Report, error) {
	return publicAnswer(s.Source.Why(ctx, tree, p))
}
