package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

// lostError returns an error if edits for which the command vouches are lost.
func lostError(res *pb.WaitResponse) error {
	if lines := DescribeLost(res, pb.LostEdit_FAILURE); lines != "" {
		return errors.New("the gateways do not run these edits of this node:" + lines)
	}
	return nil
}

// DescribeLost lists some lost edits of an answer, each on a new line, with the reason and the way to try again.
// It names all files of a take-back.
func DescribeLost(res *pb.WaitResponse, severity pb.LostEdit_Severity) string {
	var lines strings.Builder
	for i, files := range lossesOf(res, severity) {
		if i == maxRefusalsShown {
			return lines.String() + "\n  and others: see `gatesync conflicts` and `gatesync log`"
		}

		// The old version of a replaced file runs again, so the new one is the subject.
		slices.SortStableFunc(files, func(a, b *pb.LostEdit) int { return lists.LastIf(a.GetDeletion()) - lists.LastIf(b.GetDeletion()) })
		e := files[0]
		what, advice := describeLoss(e)
		fmt.Fprintf(&lines, "\n  tree %s: %s %s: %s", e.GetTree(), nameOfLoss(e), what, e.GetWhy())
		for _, other := range files[1:] {
			fmt.Fprintf(&lines, "\n    %s was taken back with it", nameOfLoss(other))
		}
		if len(files) > 1 {
			fmt.Fprintf(&lines, "\n    an edit is taken back as a whole; `gatesync rollback --tree %s %d PATH` brings one file back",
				text.Quote(e.GetTree()), e.GetBy()-1)
		}
		lines.WriteString("\n    " + advice)
	}
	return lines.String()
}

// DescribeFound lists the files that a join or a start has replaced, each on a new line. They are no edits.
func DescribeFound(res *pb.WaitResponse) string {
	var lines strings.Builder
	found := lists.Filter(res.GetLost(), func(e *pb.LostEdit) bool { return e.GetSeverity() == pb.LostEdit_MENTION && isFoundFile(e) })
	for i, e := range found {
		if i == maxRefusalsShown {
			return lines.String() + "\n  and others: see `gatesync conflicts`"
		}

		fmt.Fprintf(&lines, "\n  tree %s: %s: %s", e.GetTree(), nameOfLoss(e), e.GetWhy())
		if e.GetCopy() != "" {
			lines.WriteString("\n    " + ShowCopy(e.GetCopy()))
		}
	}
	return lines.String()
}

func isFoundFile(e *pb.LostEdit) bool { return repair.ParseCopyReason(e.GetWhy()).WasFound() }

// ShowCopy is the advice for a saved copy that must not be offered to the cluster.
func ShowCopy(id string) string {
	return fmt.Sprintf("`gatesync conflicts show %s` prints this node's earlier file", id)
}

// nameOfLoss names a lost edit. A file whose deletion was undone is there again, so it is not lost itself.
func nameOfLoss(e *pb.LostEdit) string {
	if e.GetDeletion() {
		return "the deletion of " + text.Path(string(e.GetPath()))
	}
	return text.Path(string(e.GetPath()))
}

// lossesOf returns the lost edits of one severity. Those of one take-back are together.
func lossesOf(res *pb.WaitResponse, severity pb.LostEdit_Severity) (losses [][]*pb.LostEdit) {
	for _, e := range res.GetLost() {
		reason := repair.ParseCopyReason(e.GetWhy())
		isNoLoss := severity == pb.LostEdit_MENTION && (reason.IsDiscarded() || isFoundFile(e))
		if e.GetSeverity() != severity || isNoLoss {
			continue
		}

		i := slices.IndexFunc(losses, func(files []*pb.LostEdit) bool {
			return e.GetTakenBack() && files[0].GetTakenBack() && files[0].GetBy() == e.GetBy()
		})
		if i >= 0 {
			losses[i] = append(losses[i], e)
		} else {
			losses = append(losses, []*pb.LostEdit{e})
		}
	}
	return losses
}

// describeLoss says what became of an edit, and how to try it again.
func describeLoss(e *pb.LostEdit) (what, advice string) {
	takenBack := fmt.Sprintf("was taken back on all nodes by revision %d", e.GetBy())
	restore := fmt.Sprintf("`gatesync conflicts restore %s` tries it again", e.GetCopy())

	switch reason := repair.ParseCopyReason(e.GetWhy()); {
	case e.GetTakenBack() && manifest.DecodeTakeBack(e.GetWhy()).Kind == manifest.SetAside:
		return takenBack, fmt.Sprintf("this node offers it again once, when a gateway can try it; so does `gatesync revert %d`", e.GetBy())
	case e.GetTakenBack():
		advice = fmt.Sprintf("make the edit again without the mistake; if it had none, `gatesync revert %d` tries it again", e.GetBy())
		if e.GetApprovable() {
			advice += "\n    if health is meant to fail, `gatesync approve` sends it within 15 minutes"
		}
		return takenBack, advice
	case e.GetDeletion() && e.GetCopy() == "":
		return "was undone", "delete it again if that is still needed; if you have moved it, the cluster's version is under the old name"
	case e.GetCopy() == "":
		return "was replaced by the cluster's version", "make the edit again if it is still needed"
	case reason.WasFound():
		return "was replaced by the cluster's version", ShowCopy(e.GetCopy())
	case reason.Cause == repair.SavedOverwritten:
		return "was overwritten by the gateway", restore
	case reason.IsConflict():
		return "lost a conflict", restore
	}
	return "became a saved copy", restore
}
