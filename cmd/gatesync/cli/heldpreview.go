package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/command/whichtree"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

// readCurrentNode is readNode with the cluster's newest state, if the cluster can be reached.
func (a *app) readCurrentNode(ctx context.Context, fn nodeFunc) error {
	return a.readNode(ctx, node.ClusterPreferred, fn)
}

// showPreview prints what approve or restore would do. It fails if a tree would refuse the command.
func (a *app) showPreview(res *pb.ResolveResponse, verb string, accidents []client.Accident) (failed error) {
	if len(res.GetFailed()) > 0 {
		failed = fmt.Errorf("%s would fail: %s", verb, strings.Join(res.GetFailed(), "; "))
	}
	type change struct {
		Tree string `json:"tree"`
		jsonPath
		Effect string `json:"effect"`
		// IsEverywhere is set for a file that a restore commits again.
		IsEverywhere bool `json:"on_all_nodes,omitempty"`
	}
	changes, rows := []change{}, [][]string{{"TREE", "WOULD", "PATH"}}
	var wholeTrees []string
	for _, x := range res.GetAffected() {
		if len(x.GetPath()) == 0 {
			wholeTrees = append(wholeTrees, x.GetTree())
		}

		effect := cmp.Or(x.GetChange(), "replace")
		if verb == "restore" {
			effect = cmp.Or(map[string]string{"add": "remove", "delete": "recreate"}[effect], "replace")
		}
		changes = append(changes, change{x.GetTree(), newJSONPath(x.GetPath()), effect, false})
		rows = append(rows, []string{x.GetTree(), effect, heldGroup{first: x}.path()})
	}
	held := len(changes)
	for _, accident := range accidents {
		for _, ch := range accident.Files() {
			changes = append(changes, change{accident.Tree, newJSONPath([]byte(ch.Path)), "recreate", true})
			rows = append(rows, []string{accident.Tree, "recreate everywhere", text.Path(string(ch.Path))})
		}
	}

	switch {
	case len(changes) > 0:
		where := "on all nodes, unless a check refuses that"
		if verb == "restore" {
			where = "on " + cmp.Or(a.otherNode, "this node") + " only"
		}
		if len(changes) > held {
			where += ", and bring back " + text.Plural(len(changes)-held, "file") + " on all nodes"
		}
		table(a.textOut(), rows)
		fmt.Fprintf(a.textOut(), "dry run: %s would change %s %s\n", verb, text.HeldScope(uint64(held), wholeTrees), where)
	case failed == nil:
		fmt.Fprintln(a.textOut(), "nothing to do:", a.fromOtherNode(res.GetNote()))
	}
	return errors.Join(failed, a.printFacts(struct {
		Resolved uint64   `json:"resolved"`
		DryRun   bool     `json:"dry_run"`
		Changes  []change `json:"changes"`
	}{0, true, changes}))
}

// importAdvice says how a refused first import goes on. It returns "" if the items have none.
func importAdvice(items []*pb.HeldItem) string {
	var paths []string
	outputs := map[string]string{}
	for _, x := range items {
		if r := repair.ParseReason(x.GetWhy()); r.Import && !r.Left {
			paths, outputs[x.GetTree()] = append(paths, string(x.GetPath())), r.Text
		}
	}
	if len(paths) == 0 {
		return ""
	}
	lines := []string{"\nThe check refuses the first import. Correct the files at fault, or move them out of the tree."}
	for _, p := range repair.AtFault(paths, strings.Join(slices.Collect(maps.Values(outputs)), "\n")) {
		lines = append(lines, "  "+text.Path(p))
	}
	return strings.Join(lines, "\n") + "\nThe import then goes on by itself, or at once with `gatesync retry`.\n"
}

// findHeld returns what `diff --held` compares. The default is the tree that has all held changes.
// If nothing is held, no tree has to be chosen, and the result may name none.
func findHeld(ctx context.Context, own client.Client, items []*pb.HeldItem, tree string, paths []string) (client.Location, error) {
	if tree != "" || len(paths) > 0 {
		return own.Find(ctx, tree, paths, history.Point{})
	}

	if len(items) > 0 && items[0].GetTree() == items[len(items)-1].GetTree() {
		tree = items[0].GetTree()
	}

	at, err := own.FindTree(ctx, tree, client.Hints{})
	if len(items) == 0 && errors.As(err, new(*whichtree.Doubt)) {
		return at, nil
	}
	return at, err
}

// diffHeld compares the cluster's files with the changes that a node holds.
func (a *app) diffHeld(ctx context.Context, on nodeChoice, tree string, paths []string) error {
	show := func(ctx context.Context, own, holder pb.LocalClient) error {
		held, err := holder.Held(ctx, &pb.HeldRequest{Look: true})
		if err != nil {
			return err
		}

		c := a.client(own)
		at, err := findHeld(ctx, c, held.GetItems(), tree, paths)
		if err != nil {
			return err
		}

		var changes []manifest.Committed
		if at.Tree != "" {
			if c, changes, err = c.HeldChanges(ctx, holder, held.GetItems(), at); err != nil {
				return err
			}
		}
		return a.printDiff(ctx, c, struct {
			Tree    string       `json:"tree"`
			From    uint64       `json:"from"`
			Held    bool         `json:"held"`
			Changes []jsonChange `json:"changes"`
		}{at.Tree, uint64(at.Revision), true, []jsonChange{}}, changes)
	}
	if a.isHere(on) {
		return a.readCurrentNode(ctx, func(ctx context.Context, c pb.LocalClient) error { return show(ctx, c, c) })
	}
	return a.withDaemon(ctx, func(daemon grpc.ClientConnInterface) error {
		return show(ctx, pb.NewLocalClient(daemon), remote.Node(daemon, on.node))
	})
}
