package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
)

func (a *app) heldCmd() *cobra.Command {
	var on nodeChoice
	cmd := &cobra.Command{
		Use:   "held",
		Short: "List the changes that are held on a node, and why",
		Long: `A held change has not left its node, because it looks like a mistake. It stays there
until you correct, discard or approve it. A node holds:
  - edits that the gateway's check refuses

  - too many deletions at once
  - a tree directory that is missing or belongs to something else
  - files that were here before the node joined
  - edits in a read-only tree (write: never)
  - files that cannot be replicated (shown as "unfit")

Use ` + "`gatesync approve`" + ` to replicate held changes, or ` + "`gatesync restore`" + ` to discard them.
` + "`gatesync diff --held`" + ` compares them with the cluster's files.
Held deletions pass by themselves when replacements arrive, or when most nodes have
made the same deletions.

Long lists are grouped by directory. --json lists every path. --all lists every
path of every node that answers, or with --node of that node. --all-nodes fails
if a node does not answer.

Without a daemon, the limit on deletions and the check hook have only judged the
edits up to the last resync.`,
		Example: `  gatesync held
  gatesync held --node gw2
  gatesync held --all`,
	}
	on.nodeFlag(cmd)
	on.treeFlag(cmd)
	all := cmd.Flags().Bool("all", false, "list every path; without --node, those of all nodes")
	allNodes := cmd.Flags().Bool("all-nodes", false, "list the held changes of all nodes, and fail if one does not answer")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *allNodes && on.node != "" {
			return usage(cmd, errors.New("use either --node or --all-nodes"))
		}
		on.all, on.ownExit = *allNodes || *all && on.node == "", !*allNodes
		if on.all && on.ownExit && local.Absent(cmd.Context(), a.dataDir) {
			on.all = false
			fmt.Fprintln(a.Stderr, "no daemon is running, so the other nodes are not asked")
		}
		return a.onNodes(cmd.Context(), on, a.readOwnNode, func(ctx context.Context, a *app, c pb.LocalClient) error {
			res, err := c.Held(ctx, &pb.HeldRequest{Look: true})
			if err != nil {
				return err
			}
			items, err := inChosenTree(ctx, c, on, res.GetItems())
			if err != nil {
				return err
			}
			if len(items) == 0 && a.isHere(on) && on.trees == nil {
				defer a.pointToOthers(ctx, c, func(m status.MemberStatus) bool { return m.Held > 0 }, "gatesync held --all")
			}
			return a.showHeld(items, *all)
		})
	}
	return a.jsonFlag(cmd)
}

type jsonHeld struct {
	Tree string `json:"tree"`
	jsonPath
	Guard  string    `json:"guard"`
	Why    string    `json:"why"`
	Change string    `json:"change,omitempty"`
	Time   time.Time `json:"time"`
}

func (a *app) showHeld(items []*pb.HeldItem, all bool) error {
	facts := listOf(items, func(x *pb.HeldItem) jsonHeld {
		return jsonHeld{x.GetTree(), newJSONPath(x.GetPath()), x.GetGuard(), x.GetWhy(), x.GetChange(), time.Unix(0, x.GetTimeNs()).UTC()}
	})
	if len(items) == 0 {
		return a.printResult(facts, "nothing is held\n")
	}
	depth := maxDepth
	groups := heldByPath(items, depth)
	for ; !all && depth > 0 && len(groups) > maxListed; groups = heldByPath(items, depth) {
		depth = min(depth, 16) - 1
	}
	rows := [][]string{{"TREE", "GUARD", "CHANGE", "SINCE", "PATH", "WHY"}}
	unfit := false
	for _, g := range groups {
		x := g.first
		unfit = unfit || x.GetGuard() == "unfit"
		why := a.fromOtherNode(x.GetWhy())
		if loop.Guard(x.GetGuard()) == loop.GuardRoot { // only its reason names the command to paste
			why = a.advise(x.GetWhy())
		}
		if g.reasonsDiffer {
			why = "the reasons differ; for " + text.Path(string(x.GetPath())) + ": " + why
		}
		rows = append(rows, []string{x.GetTree(), x.GetGuard(), cmp.Or(x.GetChange(), "-"), stamp(x.GetTimeNs()), g.path(), why})
	}
	fittedTable(a.textOut(), rows)
	if len(groups) < len(items) {
		fmt.Fprintf(a.textErr(), "\n%s in all; --all lists each one\n", text.Plural(len(items), "path"))
	}
	if advice := cmp.Or(importAdvice(items), a.heldAdvice(items)); advice != "" {
		printFitted(a.textErr(), a.advise(advice))
	}
	if unfit {
		printFitted(a.textErr(),
			"\nunfit paths cannot be replicated: change or remove them, or add them to the tree's `ignore` in gatesync.yaml\n")
	}
	return a.printFacts(facts)
}

// heldAdvice explains the commands that can end some of the holds. It leaves out a tree whose directory
// cannot be used, because the reason of that hold names the remedy.
func (a *app) heldAdvice(items []*pb.HeldItem) string {
	unusable := map[string]bool{}
	for _, x := range items {
		if loop.Guard(x.GetGuard()) == loop.GuardRoot {
			unusable[x.GetTree()] = true
		}
	}

	var canRestore, canApprove bool
	for _, x := range items {
		guard := loop.Guard(x.GetGuard())
		cannotBeWritten := guard == loop.GuardUnlinked || guard == loop.GuardUnpacked
		if unusable[x.GetTree()] || cannotBeWritten || guard == loop.GuardUnfit || guard == loop.GuardReload {
			continue
		}
		canApprove = canApprove || guard != loop.GuardUnfinished
		canRestore = canRestore || !guard.IsUnread()
	}

	where := "here"
	if a.otherNode != "" {
		where = "on " + text.Name(a.otherNode)
	}

	advice := ""
	if canRestore {
		advice += "`gatesync restore [PATH…]` puts the cluster's files back " + where + ", and the local ones become saved copies.\n"
	}
	if canApprove {
		advice += "`gatesync approve [PATH…]` replicates the held changes, unless the check refuses them.\n"
	}
	return optional("\n%s", advice)
}

// maxDepth is more than the number of elements of any path in a tree.
const maxDepth = 1 << 10

// heldGroup is the changes that one guard holds in one directory.
type heldGroup struct {
	first *pb.HeldItem
	dir   string
	n     int

	reasonsDiffer bool // the reason of first is not that of all
}

func (g heldGroup) path() string {
	path := string(g.first.GetPath())
	switch {
	case g.n > 1 && g.dir == "":
		return "(" + text.Plural(g.n, "path") + " of the tree)"
	case g.n > 1:
		return text.Path(g.dir) + "/ (" + text.Plural(g.n, "path") + ")"
	case path == "":
		return "(the whole tree)"
	}
	return text.Path(path)
}

// heldByPath groups held changes whose paths begin with the same elements, as many as
// depth says. Changes of different kinds, and the root itself, stay apart.
func heldByPath(items []*pb.HeldItem, depth int) (groups []*heldGroup) {
	type key struct {
		tree, guard, change, dir string
		root                     bool
	}
	at := map[key]*heldGroup{}
	for _, x := range items {
		elements := strings.Split(string(x.GetPath()), "/")
		dir := strings.Join(elements[:min(depth, len(elements))], "/")
		k := key{x.GetTree(), x.GetGuard(), x.GetChange(), dir, len(x.GetPath()) == 0}
		if at[k] == nil {
			at[k] = &heldGroup{first: x, dir: dir}
			groups = append(groups, at[k])
		}
		at[k].n++
		if x.GetWhy() != at[k].first.GetWhy() {
			at[k].reasonsDiffer = true
		}
	}
	return groups
}
