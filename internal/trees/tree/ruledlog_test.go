package tree

import (
	"context"
	"errors"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
)

// growingLog commits each proposed path as a file.
type growingLog struct {
	syncer.Log
	files *manifest.Manifest
}

func (l *growingLog) View(string) (manifest.View, bool) {
	return manifest.View{Manifest: l.files.Clone()}, true
}

func (l *growingLog) Propose(_ context.Context, set manifest.Changeset) (manifest.Result, error) {
	l.files.Set(set.Changes[0].Path, manifest.Node{Entry: manifest.Entry{Kind: manifest.File}})
	return manifest.Result{}, nil
}

func TestAnOpeningWithOldRulesLeavesNewlyIgnoredPathsAlone(t *testing.T) {
	cfg, read := config.Config{Trees: []config.Tree{{Name: "site"}}}, false
	l := &ruledLog{
		Log: &growingLog{files: manifest.New()}, opened: cfg.Trees[0],
		newest: func() (config.Config, *pb.ClusterRules) { return cfg, nil }, read: func() bool { return read },
	}
	propose := func(to syncer.Log, p manifest.Path, want error, shown int) {
		t.Helper()
		_, err := to.Propose(t.Context(), manifest.Changeset{Changes: []manifest.Change{{Path: p}}})
		if v, _ := l.View("site"); !errors.Is(err, want) || v.Manifest.Len() != shown {
			t.Fatalf("%s: %v, and the view has %d paths", p, err, v.Manifest.Len())
		}
	}
	propose(l, "a", loop.ErrBacklog, 0)
	read, cfg.Trees[0].Ignore = true, []string{"*.log"}
	propose(l, "a", nil, 1)
	propose(l, "a.log", errNewRules, 1)
	propose(l.Log, "b.log", nil, 1)
}
