package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/doctor"
	"github.com/gatesync/gatesync/node/status"
)

// The doctor never calls a tree fine whose status says otherwise.
func TestDoctorIncludesTheStatus(t *testing.T) {
	for name, c := range map[string]struct {
		tree status.TreeStatus
		want string
	}{
		"full disk":    {status.TreeStatus{Failing: 1, Troubles: []status.TroubleStatus{{Path: "a.xml", Why: "no space"}}}, "a.xml: no space"},
		"no rights":    {status.TreeStatus{Failing: 1, Troubles: []status.TroubleStatus{{Path: "a.xml", Why: "permission denied"}}}, "a.xml: permission denied"},
		"emptied tree": {status.TreeStatus{Held: 6018}, "6,018 paths held on this node"},
	} {
		c.tree.Name = "server"
		s := status.Status{Quorum: true, CaughtUp: true, Trees: []status.TreeStatus{c.tree}}
		check := doctor.StatusCheck(diagnosis.Diagnose(s, time.Now()), nil, "")
		if n := doctor.Count([]doctor.Check{check}, doctor.Problem); n != 1 || !strings.Contains(check.Findings[0].What, c.want) {
			t.Errorf("%s: %+v", name, check)
		}
		others := []doctor.Check{{Name: "trees", Findings: []doctor.Finding{{Severity: doctor.Problem, Subject: "server"}}}}
		if check := doctor.StatusCheck(diagnosis.Diagnose(s, time.Now()), others, ""); len(check.Findings) > 0 {
			t.Errorf("%s: it repeats what follows from the tree's problem: %+v", name, check)
		}
	}
}
