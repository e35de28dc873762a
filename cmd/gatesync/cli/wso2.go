package cli

import (
	"fmt"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/command/checkup"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/report/doctor"
)

// proposeWorkerRole prints the setting that a node needs beside a WSO2 worker.
func (a *app) proposeWorkerRole(cfg config.Config) {
	facts := checkup.WSO2Facts(a.host, datadir.WithClusterRules(cfg))
	if facts == nil || facts.WorkerPID == 0 {
		return
	}
	if f, ok := facts.RoleFinding(); ok && f.Severity == doctor.Warning {
		fmt.Fprintf(a.Stderr, "%s\n  do: %s\n", f.What, f.Remedy)
	}
}
