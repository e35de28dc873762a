package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/host/reserve"
	"github.com/gatesync/gatesync/node/status"
)

// maxQuietLag is how far a tree may be behind without a finding.
const maxQuietLag = 5 * time.Second

// tree judges one tree of this node.
func (d *diagnoser) tree(t status.TreeStatus) {
	var found []Finding
	if t.Root != "" {
		found = append(found, Finding{
			Code: TreeUnusable, Severity: Problem, Title: "its directory cannot be used", Detail: "Nothing is replicated to it or from it.",
			Command: RunDoctor, Advice: t.Root, // the reason may offer commands that change files
		})
	}
	if kept := reserve.OfTree(d.status.Data.Reserve, t.DiskSize); t.Free != nil && *t.Free < kept {
		found = append(found, TreeFull(*t.Free, kept))
	}
	found = append(found, d.standby(t)...)
	if t.Standby != nil && t.SwitchRisk != "" {
		found = append(found, UnsafeSwitch(t.SwitchRisk))
	}
	found = slices.Concat(found, refusedArtifacts(d.status.Node.Name, t), ownUnsentEdits(d.status.Node.Name, t))
	found = slices.Concat(found, decisions(t), hooks(t), unfinishedEdit(t), accessDiffers(t), d.unreplicated(t), d.rollouts(t))
	explained := rollsOut(d.status, t.Name) || t.Release != nil && (t.Release.Hold != nil || t.Release.Refused != nil)
	if lag(t) > maxQuietLag && !explained {
		found = append(found, Finding{
			Code: TreeBehind, Severity: Warning, Title: "it is " + text.Span(lag(t)) + " behind the cluster", Command: RunDoctor,
		})
	}
	if t.ImportStalledOn != "" {
		found = append(found, importUnfinished(t))
	}
	if t.LacksHooksFor != "" {
		found = append(found, hooksMissing(t))
	}
	if len(t.RulesDiffer) > 0 {
		found = append(found, rulesDiffer(t))
	}
	if len(t.Placeholders) > 0 {
		found = append(found, placeholdersFound(t.Placeholders))
	}
	for _, n := range t.Notices {
		found = append(found, Finding{Code: TreeNotice, Severity: Note, Title: n})
	}

	severalHold := lists.Count(d.status.Trees, func(t status.TreeStatus) bool { return t.Held > 0 }) > 1
	for _, f := range found {
		f.Tree = t.Name
		if f.Command == diffHeld && severalHold { // it would ask for the tree
			f.Command += " --tree " + t.Name
		}
		d.add(f)
	}
}

func lag(t status.TreeStatus) time.Duration {
	return time.Duration(t.LagSeconds * float64(time.Second))
}

func importUnfinished(t status.TreeStatus) Finding {
	return Finding{
		Code: ImportUnfinished, Severity: Problem, Title: "it has only a part of its first import from " + t.ImportStalledOn,
		Detail: "Nodes that join or return are not ready, and `gatesync wait` fails.",
		Advice: "Start that node with its files, and the import goes on. If they are gone for good, " +
			"`gatesync approve --tree " + t.Name + "` accepts the part.",
	}
}

// TreeFull describes a tree whose disk has less free space than the reserve.
func TreeFull(free, reserve int64) Finding {
	return Finding{
		Code: TreeDiskFull, Severity: Problem, Title: "its disk is full, so new content is not written there",
		Detail: fmt.Sprintf("%s are free on its disk, less than the reserve of %s.", text.Size(free), text.Size(reserve)),
		Advice: "Free some space, or lower free_reserve in gatesync.yaml.",
	}
}

// decisions lists the paths that wait for an operator.
func decisions(t status.TreeStatus) (out []Finding) {
	if t.Rejected > 0 {
		f := Finding{
			Code: PathsRejected, Severity: Problem, Title: "the gateway here rejected " + text.Plural(t.Rejected, "file"),
			Detail: "This gateway runs the previous version. The other gateways are not affected.", Command: showHeld,
			Advice: "Correct the file, or fix this host and run `gatesync retry`. " +
				"If you put the old version back yourself, `gatesync approve` replicates it.",
		}
		if t.Mount != "" {
			f.Title = "a gateway of this shared directory rejected " + text.Plural(t.Rejected, "file")
			f.Detail = "Each gateway that reads this file gets the previous version. Those with another directory are not affected."
		}
		out = append(out, f)
	}
	if t.GatewayRefuses > 0 {
		out = append(out, Finding{
			Code: PathsHeld, Severity: Problem, Title: text.Plural(t.GatewayRefuses, "path") + " held, because an edit has failed here",
			Detail: "The other gateways keep the earlier version.", Command: showHeld,
			Advice: "Correct the file. Or `gatesync restore` puts the cluster's files back.",
		})
	}
	held := t.Held - t.Edited - len(t.CheckRefuses) - t.GatewayRefuses - t.Unfit // these have findings of their own
	if t.Root != "" {
		held-- // so has the root, and approving it would be wrong while a mount hangs
	}
	if held > 0 && t.ImportHeldOn != "" {
		out = append(out, awaitsImport(held, t.ImportHeldOn))
	} else if held > 0 {
		out = append(out, Finding{
			Code: PathsHeld, Severity: Problem, Title: text.Plural(held, "path") + " held on this node",
			Detail: "These changes are neither replicated nor discarded until you decide.", Command: showHeld,
			Advice: "Then `gatesync restore` puts the cluster's files back, or `gatesync approve` replicates the change.",
		})
	}
	if n := t.Conflicts - t.RoutineCopies; n > 0 {
		out = append(out, Finding{
			Code: Conflicts, Severity: Warning, Title: text.Plural(n, "edit") + " lost a conflict",
			Detail: "The tree has the cluster's version. The other version is a saved copy on this node.", Command: showConflict,
		})
	}
	if n := t.RoutineCopies; n > 0 {
		out = append(out, Finding{
			Code: SavedCopies, Severity: Note, Title: "this node keeps " + text.SavedCopies(n), Command: showConflict,
			Detail: "A join, a discarded change, a failed save or a setting has replaced local content. A saved copy stays until you drop it.",
		})
	}
	return out
}

// unreplicated lists the paths that differ from the cluster's for other reasons.
func (d *diagnoser) unreplicated(t status.TreeStatus) (out []Finding) {
	if t.Unsent > 0 {
		why := cmp.Or(t.UnsentWhy, "the leader has not answered")
		if !d.status.Quorum {
			why = "this node has no leader"
		}
		out = append(out, Finding{
			Code: EditsUncommitted, Severity: Warning, Title: text.Plural(t.Unsent, "local edit") + " not committed yet",
			Detail: "The daemon keeps trying. The last attempt failed: " + why,
		})
	}

	n := t.Busy + t.Failing
	if len(t.Troubles) > 0 && t.Root == "" {
		f := Finding{
			Code: PathsFailing, Severity: Problem, Title: text.Plural(n, "path") + " cannot be replicated now",
			Detail: listPaths(t.Troubles, n, true), Command: RunDoctor,
		}
		switch {
		case t.Unstored > 0:
			f.Command = ""
			f.Advice = "Free some space on the disk of the data directory. Or lower free_reserve in gatesync.yaml, and restart the daemon."
		case t.Failing > 0:
			f.Advice = "The daemon keeps trying, so it goes on by itself when the cause has ended."
		case t.Unreadable > 0:
			f.Code, f.Severity, f.Command = PathsUnreadable, Warning, ""
			f.Advice = "Let the daemon's user read each file. If one belongs to this machine alone, ignore it (`gatesync rules -h`)."
		default: // programs are writing the files, which is usual
			f.Code, f.Severity, f.Command = PathsBusy, Note, ""
		}
		out = append(out, f)
	}
	if n := len(t.KeptOpen); n > 0 && t.Root == "" {
		out = append(out, Finding{
			Code: PathsOpen, Severity: Warning, Title: text.Plural(n, "file") + " kept open by a program, and so not replicated",
			Detail: listPaths(t.KeptOpen[:min(n, 5)], n, false),
			Advice: "A file travels when it is closed. If it belongs to this machine alone, as a log does, ignore it (`gatesync rules -h`).",
		})
	}
	if len(t.EditedPaths) > 0 {
		out = append(out, Finding{
			Code: EditsReadOnly, Severity: Warning, Detail: listPaths(t.EditedPaths, t.Edited, false), Command: showHeld,
			Title:  text.Plural(t.Edited, "local edit") + " not replicated, because this tree is read-only (write: never)",
			Advice: "Then `gatesync restore` puts the cluster's files back, or `gatesync approve PATH` replicates one edit anyway.",
		})
	}
	if t.Unfit > 0 {
		out = append(out, Finding{
			Code: PathsUnsupported, Severity: Warning, Title: text.Plural(t.Unfit, "path") + " can never be replicated",
			Detail: listPaths(t.UnfitPaths, t.Unfit, true), Command: showHeld,
			Advice: "Change or delete what is there, or add it to the tree's `ignore` in gatesync.yaml.",
		})
	}
	return out
}

func rulesDiffer(t status.TreeStatus) Finding {
	var b strings.Builder
	for _, m := range t.RulesDiffer {
		fmt.Fprintf(&b, "\n  %s: %s", m.Member, m.How)
	}
	return Finding{
		Code: IgnoreRulesDiffer, Severity: Warning, Title: "not all nodes ignore the same files",
		Detail: "Some files are replicated between some nodes only. These nodes differ from most:" + b.String(),
		Advice: "Unless you want that, see `gatesync rules`, and set them for all nodes with `gatesync rules set`.",
	}
}

// maxPaths is how many paths a finding names.
const maxPaths = 10

// listPaths prints the first of n paths, one a line.
func listPaths(paths []status.TroubleStatus, n int, reasons bool) string {
	var out []string
	for _, p := range paths[:min(len(paths), maxPaths)] {
		line := "  " + text.Name(p.Path)
		if reasons {
			line += ": " + p.Why
		}
		out = append(out, line)
	}
	if more := n - len(out); more > 0 {
		out = append(out, "  and "+text.Count(more)+" more")
	}
	return lines(out...)
}

// placeholdersFound names the first placeholder with its remedy.
func placeholdersFound(all []status.Placeholder) Finding {
	f := Finding{
		Code: TenantPlaceholder, Severity: Warning, Title: text.Path(all[0].Path) + " is a placeholder, not API Manager's sequence",
		Detail: "The product has overwritten its own file while it loaded a new tenant. Unknown paths or errors get no proper answer.",
		Advice: lines("To bring back the original on all gateways, run on one that takes edits:", indented(all[0].Remedy),
			"If you want the sequence as it is, add an XML comment to it."),
	}
	if len(all) > 1 {
		f.Detail = lines(f.Detail, fmt.Sprintf("`gatesync status --json` lists all %d placeholders, each with its command.", len(all)))
	}
	return f
}
