package overview

import (
	"cmp"
	"strings"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Waiting is something in a tree that needs an operator, with its reason and the commands
// that resolve it. The first command changes nothing.
type Waiting struct {
	Tree  string
	What  string // held, unusable, rejected, conflict, blocked
	Why   string
	Count int
	Paths []string // the first of them
	Ways  []Way
}

// Way is a command that resolves a Waiting, with its description.
type Way struct{ Command, Does string }

// maxPaths is how many paths of one thing are named.
const maxPaths = 5

// guardRejected is the guard of files that the gateway beside a node rejected.
const guardRejected = "rejected"

func waiting(s status.Status, held []*pb.HeldItem, conflicts []*pb.Conflict) []Waiting {
	c := commandBuilder{status: s}
	out := append(c.held(held), c.conflicts(conflicts)...)
	for _, t := range s.Trees {
		for _, x := range t.Troubles[:min(len(t.Troubles), maxPaths)] {
			out = append(out, Waiting{Tree: t.Name, What: "blocked", Why: x.Why, Count: 1, Paths: []string{x.Path}, Ways: []Way{c.why(x.Path)}})
		}
	}
	return out
}

// commandBuilder writes command lines for the node of a status.
type commandBuilder struct{ status status.Status }

func (c commandBuilder) line(command string, words ...string) string {
	line := "gatesync " + command
	if dir := c.status.Data.Path; dir != "" && dir != diagnosis.DefaultDataDir {
		line += " --data-dir " + Quote(dir)
	}
	return strings.Join(append([]string{line}, words...), " ")
}

// held groups held paths by their reason.
func (c commandBuilder) held(items []*pb.HeldItem) (out []Waiting) {
	type group struct{ tree, guard, why string }
	at, trees := map[group]int{}, map[string]int{}
	for _, x := range items {
		g := group{x.GetTree(), x.GetGuard(), x.GetWhy()}
		i, ok := at[g]
		if !ok {
			i = len(out)
			at[g] = i
			trees[g.tree]++
			what := cmp.Or(map[string]string{guardRejected: "rejected", "root": "unusable"}[g.guard], "held")
			out = append(out, Waiting{Tree: g.tree, What: what, Why: g.why})
		}
		w := &out[i]
		w.Count++
		if len(w.Paths) < maxPaths && len(x.GetPath()) > 0 {
			w.Paths = append(w.Paths, string(x.GetPath()))
		}
	}
	for g, i := range at {
		out[i].Ways = c.heldWays(out[i], g.guard, trees[g.tree] == 1)
	}
	return out
}

// HeldActions returns the commands that can end a hold by a guard, the harmless one first.
func HeldActions(guard string) []string {
	switch {
	case guard == "root" || guard == "unfit" || guard == "volume" || strings.HasPrefix(guard, "unread"):
		return nil
	case guard == "unlinked", guard == "unpacked":
		return []string{"retry"}
	case guard == "gateway": // an approval would break the other gateways too, so only a person who knows better types it
		return []string{"restore"}
	case guard == guardRejected, guard == "refused":
		return []string{"retry", "restore"}
	}
	return []string{"restore", "approve"}
}

// ActionsFor is HeldActions without the commands that must fail for a path with this reason.
func ActionsFor(guard, why string) []string {
	if guard == "check" && !repair.ParseReason(why).Left {
		return []string{"retry", "restore"} // an approval does not overrule the check
	}
	return HeldActions(guard)
}

// heldWays returns the commands that end a hold. alone is set if nothing else in the tree is
// held, so that a command for the whole tree affects nothing else.
func (c commandBuilder) heldWays(w Waiting, guard string, alone bool) []Way {
	var words []string
	if len(c.status.Trees) > 1 {
		words = append(words, "--tree", Quote(w.Tree))
	}
	switch reason := repair.ParseReason(w.Why); {
	case reason.Import && !reason.Left:
		return []Way{
			{c.line("status"), "names the files at fault; correct them, or move them out of the tree"},
			{c.line("retry", words...), "checks the import again"},
		}
	case guard == "root":
		return []Way{{c.line("doctor"), "shows what is wrong with the directory"}}
	case len(HeldActions(guard)) == 0:
		return nil // the reason says what to change, and no command can
	case w.Count == 1 && len(w.Paths) == 1:
		words = append(words, pathWord(w.Paths[0]))
	case !alone:
		return []Way{{c.line("held", "--all"), "lists each path"}}
	}
	does := map[string]string{
		"restore": "puts the cluster's files back here", "approve": "replicates the change to all nodes", "retry": "tries the change again",
	}
	if guard == guardRejected {
		does["retry"] = "offers the change to the gateway again"
	}
	ways := []Way{{c.line("held", "--all"), "lists each path"}}
	for _, action := range ActionsFor(guard, w.Why) {
		ways = append(ways, Way{c.line(action, words...), does[action]})
	}
	return ways
}

func (c commandBuilder) conflicts(all []*pb.Conflict) (out []Waiting) {
	trees := map[string]int{}
	for _, x := range all {
		if !repair.ParseCopyReason(x.GetWhy()).IsConflict() {
			continue
		}
		if trees[x.GetTree()]++; trees[x.GetTree()] > maxPaths {
			continue
		}
		why := cmp.Or(x.GetWhy(), "another edit was committed first, as revision "+Count(x.GetWinner()))
		ways := []Way{{c.line("conflicts show", x.GetId()), "shows the saved copy"}}
		if x.GetUnusable() == "" {
			ways = append(ways, Way{c.line("conflicts restore", x.GetId()), "uses it on all nodes"})
		}
		ways = append(ways, Way{c.line("conflicts drop", x.GetId()), "deletes it"})
		out = append(out, Waiting{Tree: x.GetTree(), What: "conflict", Why: why, Count: 1, Paths: []string{string(x.GetPath())}, Ways: ways})
	}
	for tree, n := range trees {
		if n > maxPaths {
			out = append(out, Waiting{
				Tree: tree, What: "conflict", Why: "more edits lost a conflict", Count: n - maxPaths,
				Ways: []Way{{c.line("conflicts"), "lists each one"}},
			})
		}
	}
	return out
}

func (c commandBuilder) why(path string) Way {
	return Way{c.line("why", pathWord(path)), "shows why the path is not replicated"}
}
