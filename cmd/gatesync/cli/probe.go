package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
)

// probeTimeout is how long a probe waits for the answer of a URL.
const probeTimeout = 10 * time.Second

func (a *app) probeCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "probe KIND TARGET",
		Short: "Test a gateway or its files, as a hook",
		Long: `Run one of the tests that --gateway writes into the hooks. It needs no daemon, and
prints nothing if the test passes.

` + fileProbesHelp() + `  http URL      the URL answers with a status below 500; any certificate is accepted
  ajp HOST:PORT the port answers a ping of the protocol AJP
  sites FILE    no site of this node's ` + text.Or(kinds.ReloadingTitles()) + ` with that pid file fails;
                as a health hook, only the sites that a change has broken count
  pid FILE      the process of a pid file exists`,
		Example: `  gatesync probe wars /var/lib/tomcat10/webapps
  gatesync probe http http://127.0.0.1:8280/`,
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		switch target := args[1]; args[0] {
		case "pid":
			err = system.ProbePID(target)
		case "sites":
			err = a.probeSites(cmd.Context(), target)
		case "http":
			ctx, cancel := context.WithTimeout(cmd.Context(), probeTimeout)
			defer cancel()
			err = webprobe.HTTP(ctx, target)
		case "ajp":
			ctx, cancel := context.WithTimeout(cmd.Context(), probeTimeout)
			defer cancel()
			err = kinds.ProbeAJP(ctx, target)
		default:
			check := kinds.FileCheckOf(args[0], target)
			if check == nil {
				return usage(cmd, errors.New("name one probe: "+text.Or(probeNames())))
			}
			err = kind.CheckDir(check, target, kind.CommittedBy(a.Environ))
		}
		result := struct {
			OK  bool   `json:"ok"`
			Why string `json:"why,omitempty"`
		}{OK: err == nil}
		if err != nil {
			result.Why = err.Error()
		}
		return errors.Join(err, a.printFacts(result))
	}
	return a.jsonFlag(cmd)
}

// fileProbesHelp returns a line for each kind of gateway whose files gatesync checks.
func fileProbesHelp() (lines string) {
	for _, probe := range kinds.Probes() {
		lines += fmt.Sprintf("  %-13s %s\n", probe.Name+" DIR", probe.Demands)
	}
	return lines
}

func probeNames() []string {
	ofFiles := lists.Map(kinds.Probes(), func(probe kind.Probe) string { return probe.Name })
	return append(ofFiles, "http", "ajp", "sites", "pid")
}

func (a *app) probeSites(ctx context.Context, pidFile string) error {
	cfg, err := a.load(nil)
	if err != nil {
		return err
	}
	for _, t := range datadir.WithClusterRules(cfg).Trees {
		if pidFile == cmp.Or(t.Hooks.PIDFile, kinds.SitesPIDFile(t.Hooks.Health)) {
			stopped := system.ProbePID(pidFile)
			if kinds.Masters().MasterOf(a.host.Proc(), t.Path, t.Hooks).Runs() {
				stopped = nil
			}
			return errors.Join(stopped, webprobe.AllSites(ctx, kinds.ReadConf(t, nil).Config))
		}
	}
	return fmt.Errorf("no tree has %s as `hooks.pid_file`: name the file that `gatesync config` shows", pidFile)
}
