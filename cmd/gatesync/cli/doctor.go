package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/doctor"
	"github.com/gatesync/gatesync/doctor/probe"
	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/internal/diagnosis"
	"github.com/gatesync/gatesync/internal/text"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// errProblems means that the doctor has found problems and printed them.
var errProblems = errors.New("problems found")

func (a *app) doctorCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check this node's environment for problems and suggest fixes",
		Long: `Check what gatesync depends on: the data directory, kernel limits, the quorum, and
the connection to each member, including clocks and certificates. For each tree,
check the directory, the filesystem, the mount options, the file server's clock,
and whether other members share the directory. The findings of ` + "`gatesync status`" + `
are included.

Each finding comes with a suggested fix. A problem means that something does not
work or that data is at risk. A warning means that something will cause trouble
later. A note needs no action.

The daemon does not have to be running. The command writes test files under
.gatesync in each tree and removes them again. A directory that hangs is reported
after a few seconds.`,
		Example: `  gatesync doctor --data-dir /var/lib/gatesync
  gatesync doctor --data-dir /var/lib/gatesync --json`,
		Args: noArgs,
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := a.load(nil)
		if err != nil {
			return err
		}
		facts, now, err := a.gatherFacts(cmd.Context(), cfg)
		if err != nil {
			return err
		}
		checks := doctor.Examine(facts)
		if now != nil {
			checks = append(checks, doctor.StatusCheck(diagnosis.Diagnose(*now, time.Now()), checks, now.Data.Path))
		}
		problems := doctor.Count(checks, doctor.Problem)
		if a.json {
			err = a.printJSON(struct {
				Problems int            `json:"problems"`
				Warnings int            `json:"warnings"`
				Checks   []doctor.Check `json:"checks"`
				Facts    doctor.Facts   `json:"facts"`
			}{problems, doctor.Count(checks, doctor.Warning), checks, facts})
		} else {
			a.showChecks(checks)
		}
		if err == nil && problems > 0 {
			err = silent(errProblems)
		}
		return err
	}
	return a.jsonFlag(cmd)
}

// gatherFacts collects the facts, and the daemon's status if it answers. It visits all
// trees at the same time, so that one that hangs does not delay the others.
func (a *app) gatherFacts(ctx context.Context, cfg config.Config) (f doctor.Facts, now *status.Status, err error) {
	s, err := offline.Survey(ctx, cfg)
	if err != nil {
		return f, nil, err
	}
	var machine probe.Machine
	f.Now, f.User = time.Now(), doctor.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}
	f.Data = machine.Data(cfg.DataDir, s.KeyFile, int64(cfg.FreeReserve))
	f.Data.Damaged, f.Data.DaemonPID, f.Data.DaemonHung, f.Data.DaemonStopped = s.Damaged, s.DaemonPID, s.DaemonHung, s.DaemonStopped
	f.Data.DaemonUID = machine.Owner(s.DaemonPID)
	f.Limits, f.WSO2 = machine.Limits(s.DaemonPID), wso2Facts(cfg)
	if s.DaemonPID == 0 {
		f.Ports = append(f.Ports, machine.Port(ctx, "listen", cfg.Listen))
		if cfg.HTTP != "" {
			f.Ports = append(f.Ports, machine.Port(ctx, "http", cfg.HTTP))
		}
	}
	daemon := machine.DaemonUser(s.DaemonPID, f.Data.UID)
	ignores, err := datadir.CompileIgnores(cfg)
	if err != nil {
		return f, nil, err
	}
	visits := make([]*probe.Visit, len(cfg.Trees))
	var under sync.WaitGroup
	for i, t := range cfg.Trees {
		under.Go(func() {
			visits[i] = machine.Visit(probe.Asked{Name: t.Name, Path: t.Path, Storage: t.Storage, Preset: t.Preset, UID: f.User.UID,
				Daemon: daemon, Ignore: ignores[t.Name],
				Judge: func(marker []byte) error { return s.JudgeMarker(t.Name, marker) }})
		})
	}
	if cfg.Share != "" {
		under.Go(func() {
			v := machine.Visit(probe.Asked{Name: "share", Path: cfg.Share, UID: f.User.UID, Daemon: daemon,
				Judge: func([]byte) error { return nil }})
			v.Close()
			f.Share = &v.Tree
		})
	}
	under.Wait()
	nonces := map[string]string{}
	for _, v := range visits {
		if v.Nonce != "" {
			nonces[v.Tree.Name] = v.Nonce
		}
	}
	f.Cluster = s.Ask(ctx, nonces)
	if f.Cluster.Running {
		now = a.compareWithStatus(ctx, &f.Cluster)
	}
	for _, v := range visits {
		v.Close()
		f.Trees = append(f.Trees, v.Tree)
	}
	for i := range f.Trees {
		f.Trees[i].ReadOnly = now != nil && slices.ContainsFunc(now.Trees, func(t status.TreeStatus) bool {
			return t.Name == f.Trees[i].Name && t.RootReadOnly
		})
	}
	doctor.Nest(f.Trees, cfg.DataDir)
	return f, now, nil
}

// compareWithStatus records which members the daemon can reach, and returns its status.
// It returns nil when the daemon has stopped answering.
func (a *app) compareWithStatus(ctx context.Context, c *doctor.Cluster) *status.Status {
	var s status.Status
	err := a.withLocal(ctx, func(conn pb.LocalClient) (err error) {
		s, err = client.Status(ctx, conn)
		return err
	})
	if err != nil {
		return nil
	}
	c.Address, c.LeaderOf = s.Node.Address, diagnosis.VotersOf(s).Leader
	for i := range c.Members {
		for _, m := range s.Members {
			if m.Name == c.Members[i].Name && m.Address == c.Members[i].Address {
				c.Members[i].Heard, c.Members[i].Successor = m.Alive, diagnosis.Successor(s, m)
			}
		}
	}
	return &s
}

func (a *app) showChecks(checks []doctor.Check) {
	for _, c := range checks {
		word := "fine"
		for _, sev := range []doctor.Severity{doctor.Problem, doctor.Warning, doctor.Note} {
			if n := doctor.Count([]doctor.Check{c}, sev); n > 0 {
				word = text.Plural(n, string(sev))
				break
			}
		}
		fmt.Fprintf(a.Stdout, "%-20s %s\n", c.Name, word)
		for _, x := range c.Findings {
			subject := ""
			if x.Subject != "" && !strings.HasPrefix(x.What, x.Subject+" ") && !strings.HasPrefix(x.What, x.Subject+":") {
				subject = text.Path(x.Subject) + ": "
			}
			fmt.Fprintf(a.Stdout, "  %-8s %s%s\n", x.Severity, subject, strings.ReplaceAll(x.What, "\n", "\n           "))
			if x.Remedy != "" {
				fmt.Fprintf(a.Stdout, "           do: %s\n", strings.ReplaceAll(x.Remedy, "\n", "\n               "))
			}
		}
	}
	problems, warnings := doctor.Count(checks, doctor.Problem), doctor.Count(checks, doctor.Warning)
	if problems+warnings == 0 {
		fmt.Fprintln(a.Stdout, "all is well")
		return
	}
	fmt.Fprintf(a.Stdout, "%s, %s\n", text.Plural(problems, "problem"), text.Plural(warnings, "warning"))
}
