package tree

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
)

var errNewRules = errors.New("the ignore rules have changed, and the tree is about to take them")

// ruledLog is the log for one opening of a tree. New ignore rules need another opening. Until then, it
// passes no change of a path that they ignore, in either direction. Safe for concurrent use.
type ruledLog struct {
	syncer.Log
	opened config.Tree
	upTo   manifest.Revision                        // the rules of opened were the newest at this revision
	newest func() (config.Config, *pb.ClusterRules) // Node.Newest
	read   func() bool                              // reports whether the log has caught up since the start

	mu   sync.Mutex
	last manifest.View // that View has returned
}

// withNewestIgnore returns the settings for an opening, and a revision at which their ignore rules were the newest.
// A move or a failover waits for its opening to work, so that must not wait for the reconfiguration behind it.
func (p *parts) withNewestIgnore(t config.Tree, first bool) (config.Tree, manifest.Revision) {
	if first || p.node.Newest == nil {
		return t, 0
	}
	rev := p.node.Log.Revision()
	cfg, _ := p.node.Newest()
	if newest, kept := find(cfg, t.Name); kept {
		t.Preset, t.Ignore = newest.Preset, newest.Ignore
	}
	return t, rev
}

// newRules returns the newest rules, or nil if the opening has them.
func (l *ruledLog) newRules() *manifest.Ignore {
	cfg, _ := l.newest()
	t, kept := find(cfg, l.opened.Name)
	if !kept || t.Preset == l.opened.Preset && slices.Equal(t.Ignore, l.opened.Ignore) {
		return nil
	}
	ignore, _ := manifest.NewIgnore(t.Preset, t.Ignore) // validated
	return ignore
}

// View reads the rules after the view, so they are at least as new.
func (l *ruledLog) View(tree string) (manifest.View, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, ok := l.Log.View(tree)
	if !ok {
		return v, false
	}
	ignore := l.newRules()
	if ignore == nil || l.last.Manifest == nil && v.Revision <= l.upTo ||
		l.last.Manifest != nil && !changesIgnored(l.last.Manifest, v.Manifest, ignore) {
		l.last = v
	}
	return l.last, l.last.Manifest != nil
}

func changesIgnored(from, to *manifest.Manifest, ignore *manifest.Ignore) (found bool) {
	manifest.Diff(from, to, func(p manifest.Path, was, is manifest.Node) {
		found = found || ignore.Match(p, was.Entry.IsDir() || is.Entry.IsDir())
	})
	return found
}

// CaughtUp gives the tree the node's answer, which a later loss of the quorum does not change.
func (l *ruledLog) CaughtUp() bool { return l.read() }

func (l *ruledLog) Propose(ctx context.Context, set manifest.Changeset) (manifest.Result, error) {
	if !l.read() {
		return manifest.Result{}, loop.ErrBacklog
	}
	ignore := l.newRules()
	if ignore != nil && slices.ContainsFunc(set.Changes, func(c manifest.Change) bool { return ignore.Match(c.Path, !c.New.IsLeaf()) }) {
		return manifest.Result{}, errNewRules
	}
	return l.Log.Propose(ctx, set)
}
