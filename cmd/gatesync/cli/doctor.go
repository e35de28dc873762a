package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/checkup"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/report/doctor"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) doctorCmd() *cobra.Command {
	var on nodeChoice
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check a node's environment for problems and suggest fixes",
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
after a few seconds.

With --node or --all, the daemon of each node makes the checks, with its own rights.`,
		Example: `  gatesync doctor
  gatesync doctor --json
  gatesync doctor --all`,
	}
	on.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !a.isHere(on) {
			return a.onNodes(cmd.Context(), on, a.runningNode, askDoctor)
		}
		cfg, err := a.configToExamine(cmd.Context())
		if err != nil {
			return err
		}
		report, err := checkup.Run(cmd.Context(), cfg)
		if err != nil {
			return err
		}
		return a.showCheckup(report)
	}
	return a.jsonFlag(cmd)
}

// doctorSettingsTimeout is how long doctor waits for the settings of a daemon, which may hang.
const doctorSettingsTimeout = 3 * time.Second

// configToExamine returns the settings in force. It fails if the settings file has an error, because the next start would.
func (a *app) configToExamine(ctx context.Context) (config.Config, error) {
	ctx, cancel := context.WithTimeout(ctx, doctorSettingsTimeout)
	defer cancel()
	if _, err := a.settings(ctx, false); err == nil { // the daemon reads the file with its own variables
		if cfg, err := a.configInForce(ctx); err == nil {
			return cfg, nil
		}
	}
	return a.load(nil) // it reports an error in the file, and the checkup a daemon that hangs
}

// askDoctor has a daemon examine its node, and prints the result.
func askDoctor(ctx context.Context, a *app, c pb.LocalClient) error {
	report, err := client.Decode[checkup.Report](c.Doctor(ctx, &pb.DoctorRequest{}))
	if err != nil {
		return err
	}
	for _, check := range report.Checks {
		for i := range check.Findings {
			f := &check.Findings[i]
			f.What = a.fromOtherNode(f.What)
			f.Remedy = a.remedyFromOtherNode(report, f.Remedy)
		}
	}
	return a.showCheckup(report)
}

// remedyFromOtherNode is fromOtherNode for the remedy of a finding, which may begin with a command for a third node.
func (a *app) remedyFromOtherNode(report checkup.Report, message string) string {
	first, isNamed := report.Named[message]
	if !isNamed || a.otherNode == "" {
		return a.fromOtherNode(message)
	}
	return a.elsewhere(a.otherNode).TextAfter(first, message)
}

// showCheckup prints a report. It fails if the report has a problem.
func (a *app) showCheckup(report checkup.Report) error {
	a.showChecks(report.Checks)
	report.Named = nil
	err := a.printFacts(report)
	if err == nil && report.Problems > 0 {
		err = silent(errors.New("problems found"))
	}
	return err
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
		fmt.Fprintf(a.textOut(), "%-20s %s\n", c.Name, word)
		for _, x := range c.Findings {
			subject := ""
			if x.Subject != "" && !strings.HasPrefix(x.What, x.Subject+" ") && !strings.HasPrefix(x.What, x.Subject+":") {
				subject = text.Path(x.Subject) + ": "
			}
			fmt.Fprintf(a.textOut(), "  %-8s %s%s\n", x.Severity, subject, strings.ReplaceAll(x.What, "\n", "\n           "))
			printOptional(a.textOut(), "           do: %s\n", strings.ReplaceAll(x.Remedy, "\n", "\n               "))
		}
	}
	problems, warnings := doctor.Count(checks, doctor.Problem), doctor.Count(checks, doctor.Warning)
	if problems+warnings == 0 {
		fmt.Fprintln(a.textOut(), "all is well")
		return
	}
	fmt.Fprintf(a.textOut(), "%s, %s\n", text.Plural(problems, "problem"), text.Plural(warnings, "warning"))
}
