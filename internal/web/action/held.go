package action

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/web/browse"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

// held plans approve, restore or retry.
func (p Planner) held(ctx context.Context, r Request) (Plan, error) {
	scope := map[manifest.Path]bool{}
	for _, typed := range r.Query["path"] {
		if typed == "" {
			continue
		}
		path, err := manifest.ParsePath(typed)
		if err != nil {
			return Plan{}, fmt.Errorf("%w: %w", ErrBadRequest, err)
		}
		scope[path] = true
	}
	daemon, node, err := p.connect(r.Query.Get("node"))
	if err != nil {
		return Plan{}, err
	}
	res, err := daemon.Held(ctx, &pb.HeldRequest{Look: true})
	if err != nil {
		return Plan{}, err
	}
	tree := r.Query.Get("tree")
	items, named := selectHeld(res.GetItems(), r.Verb, tree, scope)
	plan := describeHeld(r.Verb, node, items, p.Files.Tally(items))
	if r.Verb == "retry" && len(items) == 0 && len(scope) == 0 {
		named[tree] = nil // for the hooks
	}
	if len(named) == 0 {
		plan.Button, plan.Effects = "", []string{fmt.Sprintf("There is nothing to %s on %s.", r.Verb, text.Name(node))}
	}
	if r.Verb == "restore" && len(scope) == 0 && slices.ContainsFunc(items, func(it *pb.HeldItem) bool { return it.GetChange() == "add" }) {
		// The plan names each path, so the daemon would not take it for a restore of everything.
		res, err := daemon.Resolve(ctx, &pb.ResolveRequest{Action: repair.Preview + r.Verb, Tree: tree})
		if err != nil {
			return Plan{}, err
		}
		if len(res.GetFailed()) > 0 {
			plan.Button, plan.Effects, named = "", res.GetFailed(), nil
		}
	}

	self, _, err := p.connect("")
	if err != nil {
		return Plan{}, err
	}
	d := decision{daemon: daemon, self: self, verb: r.Verb, node: node, named: named, tally: p.Files.Tally(items).All}
	d.files = lists.Filter(items, func(it *pb.HeldItem) bool { return len(it.GetPath()) > 0 && !p.Files.IsFolder(it) })
	if r.Verb == "restore" && plan.Button != "" {
		d.user = r.User
		if d.accidents, err = self.FindAccidents(ctx, daemon, items, slices.Collect(maps.Keys(scope))); err != nil {
			return Plan{}, err
		}
		plan.addAccidents(p.Files.Tally(items), d.accidents)
	}
	plan.run = d.carryOut
	return plan, nil
}

// addAccidents completes the plan of a restore with what it does on the other nodes.
func (plan *Plan) addAccidents(held browse.HeldTally, accidents []client.Accident) {
	if len(accidents) == 0 {
		plan.Effects[0] += " The other nodes do not change."
		return
	}

	for _, a := range accidents {
		files := a.Files()
		held.All.Files += len(files)
		held.Deleted.Files += len(files)
		plan.Total += len(files)
		plan.Fingerprint = fingerprint(plan.Fingerprint, changesFingerprint(a.Tree, a.Lost))
		plan.Effects = append(plan.Effects, fmt.Sprintf("Before the hold, %s had deleted %s on all nodes. A new revision brings that back too.",
			a.Revisions(), text.Plural(len(files), "file")))

		for _, ch := range files[:min(len(files), maxListed-len(plan.Changes))] {
			plan.Changes = append(plan.Changes, Change{What: "add", Path: string(ch.Path), Note: "on all nodes"})
		}
	}

	if held.All == held.Deleted {
		plan.Title = fmt.Sprintf("Put %s back", held.All)
	} else {
		plan.Title += ", and undo its mass deletion"
	}
	plan.Button = plan.Title
}

// selectHeld returns the items that a decision affects, and for each tree the fewest paths that
// name them. No paths means the whole tree, which is the case only if its root is held.
func selectHeld(all []*pb.HeldItem, verb, tree string, scope map[manifest.Path]bool) ([]*pb.HeldItem, map[string][]manifest.Path) {
	chosen := map[string]map[manifest.Path]bool{}
	for _, it := range all {
		path := manifest.Path(it.GetPath())
		inScope := len(scope) == 0 || scope[path] || manifest.UnderAny(path, scope)
		if !inScope || tree != "" && it.GetTree() != tree || !applies(verb, loop.Guard(it.GetGuard())) {
			continue
		}
		if chosen[it.GetTree()] == nil {
			chosen[it.GetTree()] = map[manifest.Path]bool{}
		}
		chosen[it.GetTree()][path] = true
	}
	named, above := map[string][]manifest.Path{}, map[[2]string]bool{}
	for name, paths := range chosen {
		named[name] = nil
		for _, path := range slices.SortedFunc(maps.Keys(paths), manifest.Compare) {
			if paths[""] || manifest.UnderAny(path, paths) {
				continue
			}
			named[name] = append(named[name], path)
			for dir := path.Dir(); verb == "approve" && dir != ""; dir = dir.Dir() {
				above[[2]string{name, string(dir)}] = true // the daemon approves a held directory with a path in it
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(it *pb.HeldItem) bool {
		needed := above[[2]string{it.GetTree(), string(it.GetPath())}] && it.GetChange() != "delete"
		return !needed && !chosen[it.GetTree()][manifest.Path(it.GetPath())]
	}), named
}

// applies reports whether a decision can have an effect on a path that a guard holds.
func applies(verb string, g loop.Guard) bool {
	switch {
	case g.IsUnread():
		return verb == "approve"
	case g == loop.GuardRestored:
		return verb != "retry"
	case verb == "retry":
		return g != loop.GuardMassDelete && g != loop.GuardHidden && g != loop.GuardJoiner && g != loop.GuardRecords && !g.OfVersion()
	}
	return true
}

func describeHeld(verb, node string, items []*pb.HeldItem, tally browse.HeldTally) Plan {
	plan := Plan{Back: "/held", Total: len(items)}
	facts, on := []string{verb, node}, text.Name(node)
	var roots []string
	alike := !slices.ContainsFunc(items, func(it *pb.HeldItem) bool { return heldBy(it) != heldBy(items[0]) })
	for _, it := range items {
		facts = append(facts, it.GetTree(), string(it.GetPath()), it.GetGuard(), it.GetChange(), fmt.Sprint(it.GetTimeNs()))
		facts = append(facts, string(it.GetEntry().GetDigest()), string(it.GetEntry().GetTarget()), fmt.Sprint(it.GetEntry().GetMode()))
		if len(it.GetPath()) == 0 {
			roots = append(roots, text.Name(it.GetTree()))
		}
		if len(plan.Changes) < maxListed {
			plan.Changes = append(plan.Changes, heldChange(verb, it, alike))
		}
	}
	plan.Fingerprint = fingerprint(facts...)
	count, deletions := text.Plural(tally.All.Count(), "held change"), tally.Deleted.Count()
	switch verb {
	case "approve":
		plan.Title, plan.Button, plan.Danger = fmt.Sprintf("Approve %s of %s", count, on), "Approve", deletions+len(roots) > 0
		plan.Effects = []string{fmt.Sprintf("All nodes take these changes from %s.", on)}
		if deletions > 0 {
			plan.Effects = append(plan.Effects, fmt.Sprintf("This deletes %s on all nodes. The history keeps the content.", tally.Deleted))
		}
		for _, tree := range roots {
			plan.Effects = append(plan.Effects, fmt.Sprintf("The directory on %s replaces the whole tree %s. "+
				"Every file that it lacks is deleted on all nodes, so an empty directory deletes all files.", on, tree))
		}
	case "restore":
		plan.Title = RestoreLabel(node, tally)
		plan.Button = plan.Title
		plan.Effects = []string{on + " gets the cluster's files back, and its own files become saved copies."}
	default:
		plan.Title, plan.Button = "Retry on "+on, "Retry"
		plan.Effects = []string{fmt.Sprintf("%s runs its failed hooks again, and retries %s.", on, tally.All)}
	}
	if alike && len(items) > 0 {
		plan.Effects = append(plan.Effects, "Held in "+heldBy(items[0])+".")
	}
	return plan
}

// RestoreLabel names what `restore` does to some held changes of a node.
func RestoreLabel(node string, t browse.HeldTally) string {
	if t.All.Roots > 0 {
		return fmt.Sprintf("Put the tree's files back on %s", text.Name(node))
	}
	if t.All == t.Deleted {
		return fmt.Sprintf("Put %s back on %s", t.All, text.Name(node))
	}
	return fmt.Sprintf("Discard %s on %s", text.Plural(t.All.Count(), "held change"), text.Name(node))
}

func heldBy(it *pb.HeldItem) string {
	return fmt.Sprintf("tree %s (%s)", text.Name(it.GetTree()), text.Name(it.GetGuard()))
}

// heldChange describes an item. If all items are alike, it leaves out the tree and the guard.
func heldChange(verb string, it *pb.HeldItem, alike bool) Change {
	what := verb
	switch {
	case verb == "approve":
		what = cmp.Or(it.GetChange(), verb)
	case verb == "restore" && it.GetChange() == "add":
		what = "remove"
	}
	var notes []string
	if size := it.GetEntry().GetSize(); size > 0 {
		notes = append(notes, text.Size(size))
	}
	if !alike {
		notes = append(notes, "held in "+heldBy(it))
	}
	return Change{What: what, Path: cmp.Or(string(it.GetPath()), "the whole tree"), Note: strings.Join(notes, ", ")}
}
