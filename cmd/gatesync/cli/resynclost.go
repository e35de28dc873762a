package cli

import (
	"fmt"
	"io"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

// jsonLostChange is a local change that has not won.
type jsonLostChange struct {
	Tree string `json:"tree"`
	jsonPath
	Deletion  bool   `json:"deletion"`
	TakenBack bool   `json:"taken_back"`
	By        uint64 `json:"by_revision"`
	Why       string `json:"why"` // for people
	Copy      string `json:"copy,omitempty"`
}

func newJSONLostChange(e *pb.LostEdit) jsonLostChange {
	return jsonLostChange{e.GetTree(), newJSONPath(e.GetPath()), e.GetDeletion(), e.GetTakenBack(), e.GetBy(), e.GetWhy(), e.GetCopy()}
}

// printLost names the local changes that have not won during a resync.
func (a *app) printLost(w io.Writer, f *pb.ResyncedFiles) {
	if f.GetLostCount() == 0 {
		return
	}

	fmt.Fprintf(w, "%s of this node did not win:\n", text.Plural(f.GetLostCount(), "change"))
	for _, e := range f.GetLost() {
		fmt.Fprintf(w, "  tree %s: %s %s%s\n    %s\n",
			e.GetTree(), text.Path(string(e.GetPath())), lossOf(e), because(e.GetWhy()), a.advise(retryOf(e)))
	}
	if more := f.GetLostCount() - uint64(len(f.GetLost())); more > 0 {
		fmt.Fprintln(w, a.advise(fmt.Sprintf("  and %s more: see `gatesync conflicts` and `gatesync log`", text.Count(more))))
	}
}

func lossOf(e *pb.LostEdit) string {
	switch {
	case e.GetDeletion():
		return "was deleted here, and is back"
	case e.GetTakenBack():
		return "was taken back on all nodes"
	}
	return "was replaced by the cluster's state"
}

func retryOf(e *pb.LostEdit) string {
	switch {
	case e.GetTakenBack():
		return fmt.Sprintf("if the change had no mistake, `gatesync revert %d` tries it again", e.GetBy())
	case e.GetDeletion():
		return "delete it again if it must go"
	case e.GetCopy() != "" && repair.ParseCopyReason(e.GetWhy()).WasFound():
		return client.ShowCopy(e.GetCopy())
	case e.GetCopy() != "":
		return fmt.Sprintf("`gatesync conflicts restore %s` tries it again", e.GetCopy())
	}
	return "make the edit again if it is still needed"
}
