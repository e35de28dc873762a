package api

import (
	"cmp"
	"context"
	"math"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/trees/export"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// maxLogRevisions bounds an answer when no limit was given.
const maxLogRevisions = 1000

// Log lists revisions, the newest first.
func (s *localService) Log(req *pb.LogRequest, stream grpc.ServerStreamingServer[pb.Commit]) error {
	if _, ok := s.cfg.Log.View(req.GetTree()); !ok && req.GetTree() != "" {
		return export.UnknownTree(req.GetTree(), s.cfg.Log.Trees())
	}
	under, err := parsePaths(req.GetUnder())
	if err != nil {
		return err
	}
	limit := cmp.Or(int(req.GetLimit()), maxLogRevisions)
	read := limit
	if len(under) > 0 || req.GetSinceNs() != 0 {
		read = math.MaxInt
	}
	commits := s.cfg.Log.History(req.GetTree(), manifest.Revision(req.GetFrom()), read)
	for _, c := range history.Select(commits, under, req.GetSinceNs(), limit) {
		m := proto.FromCommit(c)
		if !req.GetPaths() && len(m.Changes) > 1 {
			m.Changes = m.Changes[:1]
		}
		if err := stream.Send(m); err != nil {
			return err
		}
	}
	return nil
}

func parsePaths(in [][]byte) ([]manifest.Path, error) {
	paths := make([]manifest.Path, len(in))
	for i, b := range in {
		p, err := manifest.ParsePath(string(b))
		if err != nil {
			return nil, invalid("%v", err)
		}
		paths[i] = p
	}
	return paths, nil
}

// Locate finds the tree, the paths and the revision that a person means.
func (s *localService) Locate(ctx context.Context, req *pb.LocateRequest) (*pb.LocateResponse, error) {
	log := s.cfg.Log
	res := &pb.LocateResponse{Tree: req.GetTree(), Newest: uint64(log.Revision()), Oldest: uint64(max(log.Oldest(), 2) - 1)}
	for _, typed := range req.GetPaths() {
		if len(typed) == 0 {
			return nil, invalid("a path is empty: name a file or a folder")
		}
		tree, p, err := s.pathIn(ctx, res.GetTree(), string(typed))
		if err != nil {
			return nil, err
		}
		res.Tree = tree
		if p != "" {
			res.Paths = append(res.Paths, []byte(p))
		} else if len(req.GetPaths()) > 1 {
			return nil, invalid("%s is the whole tree %s: name no other path", cluster.PlainText(string(typed), 4096), tree)
		}
	}
	if all := log.Trees(); res.GetTree() == "" && len(all) == 1 {
		res.Tree = all[0].Name
	}
	if _, ok := log.View(res.GetTree()); !ok && res.GetTree() != "" {
		return nil, export.UnknownTree(res.GetTree(), log.Trees())
	}
	rev, err := s.revisionOf(req)
	res.Revision = uint64(rev)
	return res, err
}

// revisionOf finds the revision that a request names by its number or by a time.
func (s *localService) revisionOf(req *pb.LocateRequest) (manifest.Revision, error) {
	log := s.cfg.Log
	newest := log.Revision()
	rev := manifest.Revision(req.GetRevision())
	switch {
	case rev > newest:
		return 0, notFound("this node does not know revision %d: its newest is %d", rev, newest)
	case rev != 0:
		return rev, nil
	case req.GetTimeNs() == 0:
		return newest, nil
	}
	commits := log.History("", 0, math.MaxInt)
	asked := time.Unix(0, req.GetTimeNs())
	if rev, ok := history.At(commits, asked); ok {
		return rev, nil
	}
	if len(commits) == 0 {
		return 0, notFound("the history has no revision")
	}
	oldest := commits[len(commits)-1]
	return 0, notFound("the history does not reach back to %s: the oldest available revision is %d, of %s",
		asked.Format(time.DateTime), oldest.Revision, time.Unix(0, oldest.Time).Format(time.DateTime))
}

// FetchContent fetches the blobs that this node lacks, and names those that no member has.
func (s *localService) FetchContent(ctx context.Context, req *pb.FetchContentRequest) (*pb.FetchContentResponse, error) {
	var missing []manifest.BlobRef
	for _, b := range req.GetBlobs() {
		d, err := manifest.DigestFromBytes(b.GetDigest())
		if err != nil {
			return nil, invalid("%v", err)
		}
		s.cfg.Blobs.Touch(d) // keeps it for the call that will read it
		if !s.cfg.Blobs.Has(d) {
			missing = append(missing, manifest.BlobRef{Digest: d, Size: b.GetSize()})
		}
	}
	res := &pb.FetchContentResponse{}
	if len(missing) == 0 {
		return res, nil
	}
	// The error says less than a second look does.
	_ = s.cfg.Carrier.Fetch(ctx, missing, nil, func(manifest.Digest, error) {})
	absent := lists.Filter(missing, func(ref manifest.BlobRef) bool { return !s.cfg.Blobs.Has(ref.Digest) })
	res.Missing = lists.Map(absent, func(ref manifest.BlobRef) []byte { return ref.Digest[:] })
	return res, ctx.Err()
}
