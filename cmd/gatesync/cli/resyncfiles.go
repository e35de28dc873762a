package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/trees/treestate"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// jsonResyncedFiles counts the files and links that a resync has changed.
type jsonResyncedFiles struct {
	Received         uint64   `json:"received"`
	DeletedHere      uint64   `json:"deleted_here"`
	Sent             uint64   `json:"sent"`
	DeletedElsewhere uint64   `json:"deleted_elsewhere"`
	Undo             string   `json:"undo,omitempty"`           // a shell command
	Restored         []string `json:"restored_trees,omitempty"` // they had been put back to an earlier state

	Lost      []jsonLostChange `json:"lost,omitempty"` // the first local changes that did not win
	LostCount uint64           `json:"lost_count,omitempty"`
}

func (a *app) newJSONResyncedFiles(f *pb.ResyncedFiles) *jsonResyncedFiles {
	if f == nil {
		return nil
	}
	return &jsonResyncedFiles{
		Received: f.GetReceived(), DeletedHere: f.GetDeletedHere(), Sent: f.GetSent(), DeletedElsewhere: f.GetDeletedElsewhere(),
		Undo: a.undoCommand(f), Restored: f.GetRestored(), Lost: lists.Map(f.GetLost(), newJSONLostChange), LostCount: f.GetLostCount(),
	}
}

// needsAttention reports whether the result is printed despite --quiet.
func (r *resyncReport) needsAttention() bool {
	s := r.summary
	unfinished := len(r.diffs) > 0 || s.GetHeld() > 0 || len(s.GetUnloaded()) > 0
	lost := r.lostEdit || s.GetFiles().GetLostCount() > 0
	removed := s.GetFiles().GetDeletedElsewhere() > 0 || len(s.GetFiles().GetRestored()) > 0
	return unfinished || lost || removed
}

// printFiles says what the resync has changed, here and on the other nodes.
func (r *resyncReport) printFiles(w io.Writer) {
	f := r.summary.GetFiles()
	for _, tree := range f.GetRestored() {
		fmt.Fprintf(w, "tree %s had been restored to an earlier state, so it got the cluster's files\n", tree)
	}
	if f.GetReceived()+f.GetDeletedHere()+f.GetSent()+f.GetDeletedElsewhere() == 0 {
		return
	}

	fmt.Fprintf(w, "here: %s received, %s deleted\n", text.Plural(f.GetReceived(), "file"), text.Count(f.GetDeletedHere()))
	fmt.Fprintf(w, "other nodes: %s sent, %s deleted\n", text.Plural(f.GetSent(), "file"), text.Count(f.GetDeletedElsewhere()))
	if undo := r.app.undoCommand(f); undo != "" {
		fmt.Fprintf(w, "to undo what was sent, run `%s`\n", undo)
		fmt.Fprintln(w, "if clients fail with it, add --rollout off, so that no gateway waits for its turn")
	}
}

// undoCommand returns a line for the shell, or "" if nothing was sent.
func (a *app) undoCommand(f *pb.ResyncedFiles) string {
	commands := lists.Map(f.GetUndo(), func(command string) string { return command + a.pastedDataDir() })
	return strings.Join(commands, " && ")
}

// turnAround makes an edit of this disk the change by which --cluster-wins would undo it.
func turnAround(d *pb.Difference) {
	d.Local = false
	switch d.What {
	case "add":
		d.What = "delete"
	case "delete":
		d.What = "add"
	}
}

// requestRepair makes a node that is started for the command give up its differences in some trees, or in all.
func (a *app) requestRepair(ctx context.Context, trees []string) error {
	if !local.Absent(ctx, a.dataDir) || config.Missing(a.dataDir) != nil {
		return nil
	}
	cfg, err := a.load(nil)
	if err != nil {
		return err
	}

	// Before the node starts, which would send the edits of the tree that was meant.
	all := lists.Map(cfg.Trees, func(t config.Tree) string { return t.Name })
	if unknown := lists.Without(trees, all); len(unknown) > 0 {
		return fmt.Errorf("this node has no tree %q; it has %s", unknown[0], strings.Join(all, ", "))
	}
	if len(trees) == 0 {
		trees = all
	}

	for _, name := range trees {
		if err := treestate.Of(a.dataDir, name).RequestRepair(); err != nil {
			return fmt.Errorf("request the repair of tree %s: %w", name, err)
		}
	}
	return nil
}

// mentionOpenRepair says that a failed repair stays requested, because later edits would be given up, too.
func (a *app) mentionOpenRepair() {
	for _, file := range treestate.RepairRequests(a.dataDir) {
		fmt.Fprintf(a.Stderr, "the repair has failed, and the next start or resync continues it; to cancel it, remove %s\n", file)
	}
}

// withPendingRepair marks the error of any command if a repair is still requested.
func (a *app) withPendingRepair(err error) error {
	if len(treestate.RepairRequests(a.dataDir)) == 0 {
		return err
	}
	return repairError{error: err, pending: true}
}

// withResyncOnly keeps the operator of a node that runs from cron from starting its daemon by mistake.
func (a *app) withResyncOnly(err error) error {
	if !notRunning(err) {
		return err
	}
	if seen, unread := datadir.ReadSeen(datadir.Dir(a.dataDir).SeenPath()); unread != nil || !seen.ResyncOnly {
		return err
	}
	return fmt.Errorf("%w\nIf this node is meant to run only resync, leave it stopped, and run this command on another node", err)
}

// requireOwnVersion refuses a daemon that may not know --cluster-wins, and would send the damage.
func (a *app) requireOwnVersion(ctx context.Context, c pb.LocalClient) error {
	s, err := client.Status(ctx, c)
	if err != nil {
		return err
	}
	if s.Node.Version != a.Version {
		return fmt.Errorf("the daemon has version %s, and may not know --cluster-wins; stop it, and try again", s.Node.Version)
	}
	return nil
}
