package syncer

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// inherit collects the nonces and staged files that removed nodes have left beside the tree. Only
// the node that may write to the tree does it. again reports whether something is left to collect.
//
// This is also a fence. A removed node that was stopped in the middle of a step, and wakes up, has
// no staged file left that it could put into the tree.
func (p *mountDetector) inherit(ctx context.Context) (again bool) {
	ids, g := p.removed()
	if len(ids) == 0 || p.s.mayWrite() != nil || p.s.tree.Root().Verify(g) != nil {
		return len(ids) > 0
	}
	for _, id := range ids {
		err := p.s.tree.InheritFrom(ctx, g.FS, id, p.s.cfg.Mounts.Stands)
		if err == nil { // the nonce goes last, because it shows that there is something to collect
			err = g.FS.RemoveNote(noncePrefix + id)
		}
		if err != nil {
			p.s.logger.Debug("cannot collect the files that a removed node has left beside the tree", "node", id, "err", err)
			again = true
			continue
		}
		p.s.logger.Info("collected the files that a removed node had left beside the tree", "node", id)
		p.mu.Lock()
		delete(p.view.found, cluster.NodeID(id))
		p.mu.Unlock()
	}
	return again
}

// removed lists the removed nodes that have left something in the root. It looks
// at their nonces, and once at the staging directories.
func (p *mountDetector) removed() (ids []string, g *worktree.OpenedRoot) {
	p.mu.Lock()
	g, looked := p.root, p.stagersRoot == p.root
	for id := range p.view.found {
		ids = append(ids, string(id))
	}
	p.mu.Unlock()
	isRemoved := func(id string) bool { return p.s.cfg.Mounts.Removed(cluster.NodeID(id)) }
	if !looked {
		all, err := g.FS.Stagers()
		ids = append(ids, all...)
		p.mu.Lock()
		if err == nil && p.root == g && p.s.cfg.Log.CaughtUp() && !slices.ContainsFunc(all, isRemoved) {
			p.stagersRoot = g
		}
		p.mu.Unlock()
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return !isRemoved(id) })
	slices.Sort(ids)
	return slices.Compact(ids), g
}
