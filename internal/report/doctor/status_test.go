package doctor

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
)

// The doctor prints each fact once, and drops nothing that only the daemon knows.
func TestStatusCheckDropsDoublesByCode(t *testing.T) {
	f := healthyFacts()
	f.Cluster.Quorum, f.Cluster.Members[1].Err, f.Data.Mode = false, "refused", 0o755
	check := StatusCheck([]status.Finding{
		{Code: diagnosis.NoQuorum}, // a moment ago; the doctor has since found an election
		{Code: diagnosis.MemberDown, Member: "gw3"},
		{Code: diagnosis.MemberDown, Member: "gw2"},
		{Code: diagnosis.DataDisk, Command: diagnosis.RunDoctor},
	}, Examine(f), "")
	want := []Finding{{Code: diagnosis.MemberDown, Check: "status", Subject: "gw2"}, {Code: diagnosis.DataDisk, Check: "status"}}
	if !slices.Equal(check.Findings, want) {
		t.Errorf("got %+v, want %+v", check.Findings, want)
	}
}

func TestStatusCheckOnlyWarnsOfAnotherGateway(t *testing.T) {
	found := StatusCheck([]status.Finding{
		{Code: diagnosis.MemberTree, Severity: diagnosis.Problem, Member: "gw2"},
		{Code: diagnosis.HealthFailed, Severity: diagnosis.Problem, Tree: "nginx"},
	}, nil, "").Findings
	if len(found) != 2 || found[0].Severity != Warning || found[1].Severity != Problem {
		t.Errorf("got %+v", found)
	}
}
