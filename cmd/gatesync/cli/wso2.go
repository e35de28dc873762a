package cli

import (
	"cmp"
	"fmt"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/doctor"
	"github.com/gatesync/gatesync/doctor/probe"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/datadir"
)

// wso2Facts collects the facts about the role of a WSO2 gateway. It returns nil if the node has no such tree.
func wso2Facts(cfg config.Config) *doctor.WSO2 {
	facts, found := doctor.WSO2{RoleSet: cfg.GatewayRole != ""}, false
	for _, t := range cfg.Trees {
		if write, _ := cfg.Direction(t); manifest.Refuses(t.Preset) {
			found, facts.TakesEdits = true, facts.TakesEdits || write != "never"
		}
	}
	file, err := datadir.Dir(cfg.DataDir).ReadNode()
	if !found || err != nil { // a damaged node.json has a message of its own
		return nil
	}
	facts.Role, facts.WorkerPID = cmp.Or(cfg.GatewayRole, file.GatewayRole), probe.Machine{}.WSO2Worker()
	return &facts
}

// proposeWorkerRole prints the setting that a node needs beside a WSO2 worker.
func (a *app) proposeWorkerRole() {
	cfg, err := a.load(nil)
	if err != nil {
		return // the start of the daemon reports it
	}
	facts := wso2Facts(cfg)
	if facts == nil || facts.WorkerPID == 0 {
		return
	}
	if f, ok := facts.RoleFinding(); ok && f.Severity == doctor.Warning {
		fmt.Fprintf(a.Stderr, "%s\n  do: %s\n", f.What, f.Remedy)
	}
}
