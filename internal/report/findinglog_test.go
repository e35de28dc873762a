package report

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
)

func TestFindingsAreLoggedOnceWhenTheyLast(t *testing.T) {
	var out strings.Builder
	log := findingLog{logger: slog.New(slog.NewTextHandler(&out, nil))}
	down := diagnosis.Finding{Code: diagnosis.MemberDown, Severity: diagnosis.Problem, Member: "gw3", Title: "gw3 is down"}
	election := diagnosis.Finding{Code: diagnosis.NoLeader, Severity: diagnosis.Problem}
	for i, step := range []struct {
		findings []diagnosis.Finding
		want     string
	}{
		{[]diagnosis.Finding{election, down}, ""},
		{[]diagnosis.Finding{down}, `level=WARN msg="gw3 is down" code=member-down member=gw3` + "\n"},
		{[]diagnosis.Finding{down}, ""},
		{nil, "level=INFO msg=resolved code=member-down member=gw3\n"},
		{nil, ""},
	} {
		out.Reset()
		log.update(t.Context(), step.findings)
		if _, got, _ := strings.Cut(out.String(), " "); got != step.want {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
	}
}

func TestObserverDoesNotLogOtherObserversAsDown(t *testing.T) {
	s := status.Status{
		Members:  []status.MemberStatus{{Name: "gw1", Role: "voter"}, {Name: "gw2", Role: "follower"}},
		Findings: []diagnosis.Finding{{Code: diagnosis.MemberDown, Member: "gw1"}, {Code: diagnosis.MemberDown, Member: "gw2"}},
	}
	for role, want := range map[string]int{"voter": 2, "follower": 1} {
		s.Node.Role = role
		if got := certainFindings(s); len(got) != want || got[0].Member != "gw1" {
			t.Errorf("a %s logs %+v", role, got)
		}
	}
}
