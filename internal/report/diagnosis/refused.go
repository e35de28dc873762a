package diagnosis

import (
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/syncer/repair"
)

// heldEdits describes the local edits that the check has refused, and those that wait for this gateway or for another file.
func heldEdits(edits []status.TroubleStatus) (out []Finding) {
	var refused, untried, halves, named []status.TroubleStatus
	for _, e := range edits {
		switch reason := repair.ParseReason(e.Why); {
		case reason.IsUntried():
			untried = append(untried, e)
		case reason.IsHalf():
			halves = append(halves, e)
		case reason.IsStillNamed():
			named = append(named, e)
		default:
			refused = append(refused, e)
		}
	}
	if len(refused) > 0 {
		out = append(out, refusedEdits(refused))
	}
	if n := len(untried); n > 0 {
		why := repair.ParseReason(untried[0].Why).Text
		out = append(out, Finding{
			Code: EditsUntried, Severity: Problem, Command: diffHeld,
			Title:  fmt.Sprintf("%s %s on this node until its gateway is healthy", text.Plural(n, "local edit"), text.Verb(n, "stays", "stay")),
			Detail: lines(listPaths(untried, n, false), "The gateway goes first, and "+why+"."),
			Advice: "Start the gateway or correct the files, and the edits go on. `gatesync restore` discards them instead. " +
				"If the gateway runs and health is meant to fail, `gatesync approve` sends them.",
		})
	}
	if len(halves) > 0 {
		out = append(out, Finding{
			Code: EditsUntried, Severity: Warning, Command: showHeld, Title: "a key or a certificate " + repair.AwaitsPair,
			Detail: repair.ParseReason(halves[0].Why).Text + ".",
			Advice: "Write the other file, and both go on together. `gatesync restore` puts the cluster's file back instead.",
		})
	}
	if len(named) > 0 {
		out = append(out, namedRemovals(named))
	}
	return out
}

// namedRemovals describes the local removals of what other files still name.
func namedRemovals(edits []status.TroubleStatus) Finding {
	n := len(edits)
	return Finding{
		Code: RemovalStillNamed, Severity: Problem, Command: showHeld,
		Title: fmt.Sprintf("%s %s on this node, because other files need what is gone",
			text.Plural(n, "removal"), text.Verb(n, "stays", "stay")),
		Detail: lines(listPaths(edits, n, false), repair.ParseReason(edits[0].Why).Text+".",
			"The other gateways keep it, and this one lacks it."),
		Advice: "`gatesync restore` puts it back here. If it is meant to go, change or remove the file that names it, and both go on. " +
			"`gatesync approve` sends the removal as it is.",
	}
}

// refusedEdits describes the local edits that the check has refused.
func refusedEdits(edits []status.TroubleStatus) Finding {
	n := len(edits)
	rechecked := slices.DeleteFunc(slices.Clone(edits), func(e status.TroubleStatus) bool { return repair.ParseReason(e.Why).Left })
	f := Finding{Code: EditsRefused, Severity: Problem, Command: diffHeld}
	switch i := slices.IndexFunc(rechecked, func(e status.TroubleStatus) bool { return repair.ParseReason(e.Why).Import }); {
	case len(rechecked) == 0:
		f.Title = "discarding other changes has left " + text.Plural(n, "local edit") + " that the check had refused"
		f.Detail = listPaths(edits, n, false)
		f.Advice = "Then `gatesync restore PATH` undoes an edit, or `gatesync approve` checks and replicates them."
	case i >= 0:
		output := repair.ParseReason(rechecked[i].Why).Text
		f.Title = "the check refuses the first import, so only this node has its " + text.Plural(n, "path")
		f.Detail = lines(filesAtFault(rechecked, output), "The check says:", indented(output))
		f.Command = showHeld
		f.Advice = "Correct the files at fault, or move them out of the tree. " +
			"The import then goes on by itself, or at once with `gatesync retry`."
	default:
		f.Title = fmt.Sprintf("the check refuses %s, which %s on this node", text.Plural(n, "local edit"), text.Verb(n, "stays", "stay"))
		f.Detail = lines(listPaths(edits, n, false), indented(rechecked[0].Why))
		f.Advice = "Correct the files, and they go on by themselves. Or put the cluster's files back with `gatesync restore`. " +
			"If you have removed a cause outside the tree, `gatesync retry` runs the check again."
	}
	return f
}

// awaitsImport describes the held paths of a joiner while another member holds the first import.
func awaitsImport(held int, member string) Finding {
	return Finding{
		Code: PathsHeld, Severity: Problem, Title: text.Plural(held, "path") + " held while the first import is held on " + member,
		Detail: "The cluster lacks these files, and this gateway keeps them.", Command: "gatesync status --node " + member,
		Advice: "Correct the files at fault on " + member + ", or move them out of its tree. Equal files here then need no decision.",
	}
}

// filesAtFault lists the refused files that the output of the check names.
func filesAtFault(edits []status.TroubleStatus, output string) string {
	paths := lists.Map(edits, func(e status.TroubleStatus) string { return e.Path })
	named := lists.Map(repair.AtFault(paths, output), func(p string) status.TroubleStatus { return status.TroubleStatus{Path: p} })
	if len(named) == 0 {
		return "The output of the check names none of the files."
	}
	return lines("The files at fault:", listPaths(named, len(named), false))
}
