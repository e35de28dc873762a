package client

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

func TestAnAbortNamesTheEditsThatWaitOnEachNode(t *testing.T) {
	var s status.Status
	s.Node.ID, s.Node.Name = "1", "gw1"
	s.Trees = []status.TreeStatus{{Name: "server", Waits: planner.Waits{{}, {Edits: "own.xml"}}}}
	s.Members = []status.MemberStatus{{ID: "2", Name: "gw2", Findings: []status.Finding{
		{Code: diagnosis.EditAwaitsRollout, Tree: "server", Detail: "a.xml, b.xml"},
		{Code: diagnosis.EditAwaitsRollout, Tree: "certificates", Detail: "a.pem"},
		{Code: diagnosis.RolloutRunning, Tree: "server", Detail: "something else"},
	}}}

	want := []string{
		"The edits that wait on gw1 stay, and go to all gateways: own.xml",
		"The edits that wait on gw2 stay, and go to all gateways: a.xml, b.xml",
	}
	if got := (Abort{Waiting: waitingEdits(s, "server")}).Remarks(); !slices.Equal(got, want) {
		t.Errorf("it says %q, want %q", got, want)
	}
}

func TestTheEndOfARolloutFreesTheEditsThatNeedNone(t *testing.T) {
	newestFirst := []manifest.Commit{{Revision: 9, IsBystander: true}, {Revision: 8}, {Revision: 7, IsBystander: true}, {Revision: 5}}
	for end, want := range map[manifest.Revision]manifest.Revision{5: 7, 7: 7, 8: 9} {
		if got := lastFreed(end, newestFirst); got != want {
			t.Errorf("after revision %d, all nodes get %d, want %d", end, got, want)
		}
	}
}
