package doctor

import (
	"strings"
	"testing"
)

func TestTheRoleOfAWSO2NodeIsAskedFor(t *testing.T) {
	for name, c := range map[string]struct {
		facts    WSO2
		severity Severity
		words    string
	}{
		"new node":                 {WSO2{Role: "manager", TakesEdits: true}, "", ""},
		"upgraded node":            {WSO2{TakesEdits: true}, Warning, "set gateway_role manager"},
		"upgraded, read-only node": {WSO2{WorkerPID: 7}, "", ""},
		"new node beside a worker": {WSO2{Role: "manager", TakesEdits: true, WorkerPID: 7}, Warning, "set gateway_role worker"},
		"manager beside a worker":  {WSO2{Role: "manager", RoleSet: true, TakesEdits: true, WorkerPID: 7}, Note, "process 7"},
		"worker":                   {WSO2{Role: "worker", RoleSet: true, TakesEdits: true, WorkerPID: 7}, "", ""},
	} {
		if f, _ := c.facts.RoleFinding(); f.Severity != c.severity || !strings.Contains(f.What+f.Remedy, c.words) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}
