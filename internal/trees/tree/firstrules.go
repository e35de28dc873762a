package tree

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"time"

	"github.com/gatesync/gatesync/checkout"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/rules"
)

// putFirstRules commits the rules with which a new tree begins. It retries until the log has them or cannot
// have them. A rule that an operator has set meanwhile stays, except for root_access under the name of an ended tree.
func (n *Node) putFirstRules(ctx context.Context, f datadir.TreeFile, preset, path string) error {
	root := checkout.RootAccess(path)
	tree := config.Tree{Name: f.Name, Preset: preset, Path: path}
	for {
		present := rules.Find(n.Log.Rules().GetTrees(), f.Name)
		first := rules.Safeguards(tree, n.Trees.Wanted())
		maps.Copy(first, rules.FromProto(present.GetRules()))
		if f.ID != manifest.FirstTreeID(f.ID) { // an ended tree had its own directory
			delete(first, rules.RootAccess)
		}
		if root != "" && first[rules.RootAccess] == nil {
			first[rules.RootAccess] = []string{root}
		}
		err := n.putRules(ctx, f.Name, first, present, f.ID) // the log applies an id once
		if err == nil {
			return nil
		}
		refused, ok := errors.AsType[*machine.OutcomeError](err)
		if ok && refused.Code != machine.CodeRules {
			n.Logger.Warn("a new tree begins without rules: set access and guard.max_delete.count", "tree", f.Name, "err", err)
			return nil
		}
		if err := await.For(ctx, registerPause(nil)); err != nil {
			return err
		}
	}
}

func (n *Node) putRules(ctx context.Context, tree string, set rules.Set, replaced *pb.RuleSet, id string) error {
	put := &pb.PutRules{Tree: tree, Rules: set.Proto(), Expected: replaced.GetVersion(), Author: rules.Daemon, Node: n.File.Name, Id: id}
	return machine.Commit(ctx, n.Log, 5*time.Second, &pb.Command{Do: &pb.Command_PutRules{PutRules: put}})
}

// PutRules replaces the rules of a tree in the name of the daemon.
func (g *Group) PutRules(ctx context.Context, tree string, set rules.Set, replaced *pb.RuleSet) error {
	return g.node.putRules(ctx, tree, set, replaced, rand.Text())
}
