package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// treeFlag adds a --tree that limits a command to one tree.
func (c *nodeChoice) treeFlag(cmd *cobra.Command) {
	cmd.Flags().Var(typedFlag[string]{new(string), "string", func(name string) (string, error) {
		if name == "" { // an unset shell variable must not mean all trees
			return "", errors.New("expected the name of a tree")
		}
		c.trees = []string{name}
		return name, nil
	}}, "tree", "only this tree")
}

// leavesOut reports whether --tree names another tree.
func (c nodeChoice) leavesOut(tree string) bool {
	return len(c.trees) > 0 && !slices.Contains(c.trees, tree)
}

// inChosenTree returns the items that --tree leaves. It fails if the node lacks that tree, because an empty list would hide a typo.
func inChosenTree[T interface{ GetTree() string }](ctx context.Context, c pb.LocalClient, on nodeChoice, items []T) ([]T, error) {
	err := requireTree(ctx, c, on.trees)
	if errors.Is(err, errOtherTrees) {
		err = fmt.Errorf("the node has no tree %q: `gatesync status` lists its trees", on.trees[0])
	}
	return slices.DeleteFunc(items, func(x T) bool { return on.leavesOut(x.GetTree()) }), err
}
