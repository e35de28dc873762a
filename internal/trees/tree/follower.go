package tree

import (
	"slices"
	"sync/atomic"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/artifact/wire"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// lateRoot leads to the directory of a tree that is opened after its follower is made.
type lateRoot struct{ syncer atomic.Pointer[syncer.Syncer] }

func (r *lateRoot) review(p manifest.Path) {
	if s := r.syncer.Load(); s != nil { // otherwise the first scan is still to come
		s.Hint(p)
	}
}

func (r *lateRoot) use(fn func(vfs.FS) error) error {
	s := r.syncer.Load()
	if s == nil {
		return worktree.ErrRootLost
	}
	root, done, err := s.Worktree().Root().Borrow()
	if err != nil {
		return err
	}
	defer done()
	return fn(root.FS)
}

// follower returns the follower of a gateway that finds its files by itself, or nil.
func (p *parts) follower(t config.Tree, hookPath string, ignore *manifest.Ignore, root *lateRoot) artifact.Follower {
	gateway, polls := kinds.Named(t.Preset).(kind.Polling)
	if !polls || p.node.DryRun {
		return nil
	}

	follower := gateway.Follow(kind.Followed{
		Self: string(p.node.File.Node), Paths: []string{t.Link, hookPath, t.Path}, Ignore: ignore, Delay: t.Hooks.HealthAfter.Std(),
		Use: root.use, Load: p.files.Artifacts, Save: p.files.SaveArtifacts, Logger: p.owner.logger,
		Mates: func() []*artifact.Summary { return p.mates(t.Name) }, Proc: p.node.Host.Proc(), Name: t.Name,
		Content: p.content, Others: func() []artifact.Peer { return p.others(t.Name) }, HasLeft: p.node.HasLeft,
		Host: p.node.Host, Dir: hookPath, Review: root.review, Links: func() []kind.Link { return p.node.linksInto(t) },
	})
	_, onlyWaits := follower.(artifact.Delay)
	usesDelay := t.Hooks.Apply == "" && t.Hooks.Health != "" && t.Hooks.HealthAfter > 0
	if onlyWaits && !usesDelay {
		return nil
	}
	return follower
}

// linksInto implements kind.Followed.Links.
func (n *Node) linksInto(t config.Tree) []kind.Link {
	_, links := kinds.LinksInto(t, n.Trees.Wanted())
	return links
}

// others implements kind.Followed.Others. A member that has not reported since this node started may have the tree.
func (p *parts) others(tree string) (peers []artifact.Peer) {
	for _, m := range p.node.Log.Members() {
		if m.ID == p.node.File.Node || m.Witness {
			continue
		}

		states, alive := p.node.Peer(m.ID)
		state, hasTree := lists.Find(states, func(t *pb.TreeState) bool { return t.GetName() == tree })
		if hasTree || !alive {
			said := wire.Decode(state.GetGateway().GetArtifacts())
			told := p.node.Log.TreesOf(string(m.ID)).GetGateways()
			mayHaveGateway := told == nil || slices.Contains(told.GetNames(), tree) || state.GetGateway().GetArtifacts() != nil
			peers = append(peers, artifact.Peer{
				ID: string(m.ID), Alive: alive, Applied: manifest.Revision(state.GetApplied()), Rereads: said.Rereads,
				Name: m.Name, Said: said, LacksGateway: !mayHaveGateway,
			})
		}
	}
	return peers
}

// saidByOthers implements release.Config.SaidByOthers.
func (p *parts) saidByOthers() []artifact.Summary {
	return lists.Map(p.others(p.name), func(peer artifact.Peer) artifact.Summary { return peer.Said })
}

// mates implements kind.Followed.Mates.
func (p *parts) mates(tree string) (said []*artifact.Summary) {
	self := p.node.File.Node
	mount, _ := p.node.Log.Shares(tree).MountOf(self)
	for _, id := range mount.Members {
		if id == self {
			continue
		}

		states, alive := p.node.Peer(id)
		state, _ := lists.Find(states, func(t *pb.TreeState) bool { return t.GetName() == tree })
		var summary *artifact.Summary
		if artifacts := state.GetGateway().GetArtifacts(); artifacts != nil && alive {
			summary = new(wire.Decode(artifacts))
		}
		said = append(said, summary)
	}
	return said
}
