package api

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/syncer/rules"
)

// maxSampledPaths is how many paths a preview names of each kind.
const maxSampledPaths = 100

// Rules reports how this node follows the cluster's rules.
type Rules struct {
	pb.UnimplementedMemberRulesServer
	Log      *raftstore.Store
	Trees    *trees.Set
	Movers   *relocate.Movers
	Settings func() config.Config // the node's own
	// Apply makes the trees run with the rules of the log, and returns those.
	Apply func(context.Context) (*pb.ClusterRules, error)
}

// ReportRules answers a member, or a command on this node.
func (r *Rules) ReportRules(ctx context.Context, req *pb.ReportRulesRequest) (*pb.RulesReport, error) {
	if err := await.Watch(ctx, r.Log.Watch, func() bool { return r.Log.Rules().GetVersion() >= req.GetAwaitVersion() }); err != nil {
		return nil, fmt.Errorf("the rules have not reached it: %w", err)
	}
	current, err := r.apply(ctx, req)
	cfg, report := r.Settings(), &pb.RulesReport{Version: current.GetVersion()}
	for _, t := range cfg.Trees {
		own := rules.Own(cfg.Guard, t)
		report.Own = append(report.Own, &pb.RuleSet{Tree: t.Name, Rules: own.Proto()})
		if t.Name != req.GetPreview().GetTree() {
			continue
		}
		before := rules.Merge(rules.Of(current, t.Name), own)
		if req.GetPreviewOwn() != nil {
			own = rules.FromProto(req.GetPreviewOwn().GetRules())
		}
		err = errors.Join(err, r.preview(ctx, t.Name, before, rules.Merge(rules.FromProto(req.GetPreview().GetRules()), own), report))
	}
	if err != nil {
		report.Error = err.Error()
	}
	return report, nil
}

// apply waits for the trees only to confirm a change. An earlier change that still waits for a move or a
// hook must not delay a listing, or fail a preview.
func (r *Rules) apply(ctx context.Context, req *pb.ReportRulesRequest) (*pb.ClusterRules, error) {
	if req.GetAwaitVersion() > 0 {
		return r.Apply(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	current, err := r.Apply(ctx)
	if req.GetPreview() != nil {
		err = nil // the preview reports a tree that is not open
	}
	return current, err
}

// preview adds the paths on this node's disk to a report that only one of two sets of rules ignores.
func (r *Rules) preview(ctx context.Context, tree string, before, after rules.Set, report *pb.RulesReport) error {
	if before.Value(rules.Preset) == after.Value(rules.Preset) && slices.Equal(before[rules.Ignore], after[rules.Ignore]) {
		return nil
	}
	t, open := trees.Find(r.Trees.All(), tree)
	mover, known := r.Movers.Of(tree)
	if !open || !known {
		return fmt.Errorf("tree %s is not open", tree)
	}
	p := &ignorePreview{gate: t.Gate, root: mover.Location().Root, ignored: &pb.PathSample{}, unignored: &pb.PathSample{}}
	was, wasErr := manifest.NewIgnore(before.Value(rules.Preset), before[rules.Ignore])
	is, isErr := manifest.NewIgnore(after.Value(rules.Preset), after[rules.Ignore])
	if err := errors.Join(wasErr, isErr); err != nil {
		return err
	}
	p.before, p.after = was.Unpacked(p.unpacked), is.Unpacked(p.unpacked)
	report.Ignored, report.Unignored = p.ignored, p.unignored
	return p.walk(ctx, "")
}

// ignorePreview compares two sets of ignore rules over a directory. It follows no link, and
// uses the tree's gate, so that a mount that hangs is an error.
type ignorePreview struct {
	gate               *vfs.Gate
	root               string
	before, after      *manifest.Ignore
	ignored, unignored *pb.PathSample
}

func (p *ignorePreview) unpacked(dir manifest.Path) bool {
	return slices.ContainsFunc(manifest.UnpackedSigns(dir), func(sign manifest.Path) bool {
		_, err := vfs.Pass(p.gate, "lstat", func() (fs.FileInfo, error) { return os.Lstat(filepath.Join(p.root, string(sign))) }, nil)
		return err == nil
	})
}

func (p *ignorePreview) walk(ctx context.Context, dir manifest.Path) error {
	list := func() ([]fs.DirEntry, error) { return os.ReadDir(filepath.Join(p.root, string(dir))) }
	entries, err := vfs.PassLong(p.gate, "readdir", list, nil)
	if err != nil && (dir == "" || !errors.Is(err, fs.ErrNotExist)) || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	for _, e := range entries {
		path := dir.Join(e.Name())
		switch was, is := p.before.Match(path, e.IsDir()), p.after.Match(path, e.IsDir()); {
		case is && !was:
			addSample(p.ignored, path)
		case was && !is:
			addSample(p.unignored, path)
		case !is && e.IsDir():
			if err := p.walk(ctx, path); err != nil {
				return err
			}
		}
	}
	return nil
}

func addSample(s *pb.PathSample, path manifest.Path) {
	s.Count++
	if len(s.GetPaths()) < maxSampledPaths {
		s.Paths = append(s.Paths, []byte(path))
	}
}
