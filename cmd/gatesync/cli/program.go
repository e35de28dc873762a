package cli

import (
	"context"
	"fmt"
	"io"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
)

// defaultDataDir is the data directory of a node that runs as a service.
const defaultDataDir = config.ServiceDataDir

// Program is gatesync with everything that it needs from its process.
type Program struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Environ        []string
	Version        string   // "" when the build has not set one
	Executable     []string // the command line with which the demo starts further nodes; nil is this program
}

// app is one run of a Program, with the flags that several commands have.
type app struct {
	Program
	dataDir string
	json    bool
}

// Run runs one command line and returns its exit code.
func (p Program) Run(ctx context.Context, args []string) int {
	if p.Version == "" {
		p.Version = buildVersion()
	}
	p.Stdout, p.Stderr = escapingWriter{p.Stdout}, escapingWriter{p.Stderr}
	a := &app{Program: p, dataDir: defaultDataDir}
	if dir := a.env("DATA_DIR", ""); dir != "" {
		var err error
		if a.dataDir, err = dataDirPath(dir); err != nil {
			fmt.Fprintf(p.Stderr, "gatesync: %sDATA_DIR: %v\n", config.EnvPrefix, err)
			return exitUsage
		}
	}
	root := a.root()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	code := exitCode(err)
	if err != nil && !isSilent(err) {
		fmt.Fprintf(p.Stderr, "gatesync: %s\n", message(err))
	}
	return code
}

// Command returns the program's commands, for those who describe them.
func (p Program) Command() *cobra.Command {
	return (&app{Program: p, dataDir: defaultDataDir}).root()
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "gatesync",
		Short: "Keeps directories identical on every node of a gateway cluster",
		Long: `gatesync keeps directories identical on every node of a gateway cluster.

A daemon runs beside each gateway. Files may be changed on any node. Each change
reaches all nodes, in one order and as whole files, and no content is lost.

Exit codes: 0 done · 1 failed · 2 wrong usage · 3 differences found ·
4 held by a guard · 5 no quorum`,
		Example: `  # the first node
  gatesync up --tree server=/opt/gateway/repository/deployment/server,preset=wso2

  # beside it: a token, and the command for the second machine
  gatesync token

  # on the second machine
  gatesync up 10.0.0.1 --token TOKEN

  # see it all work on this machine
  gatesync demo`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.PersistentPreRunE = refuseEmptyPaths
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	root.SetIn(a.Stdin)
	root.SetFlagErrorFunc(wrongFlag)
	root.Version = a.Version
	root.SetVersionTemplate(versionLine(a.Version))
	root.SetHelpCommand(helpCmd())
	root.PersistentFlags().Var(typedFlag[string]{&a.dataDir, "string", dataDirPath}, "data-dir", "directory of this node's data and settings")
	root.PersistentFlags().Lookup("data-dir").DefValue = defaultDataDir
	root.CompletionOptions.HiddenDefaultCmd = false
	root.AddGroup(
		&cobra.Group{ID: "node", Title: "Set up and run a node:"},
		&cobra.Group{ID: "look", Title: "Look:"},
		&cobra.Group{ID: "act", Title: "Act:"},
		&cobra.Group{ID: "more", Title: "More:"},
	)
	root.SetHelpCommandGroupID("more")
	root.SetCompletionCommandGroupID("more")
	for _, c := range []struct {
		group string
		cmd   *cobra.Command
	}{
		{"node", a.upCmd()}, {"node", a.initCmd()}, {"node", a.tokenCmd()}, {"node", a.joinCmd()}, {"node", a.runCmd()},
		{"look", a.statusCmd()}, {"look", a.topCmd()}, {"look", a.membersCmd()}, {"look", a.logCmd()}, {"look", a.showCmd()}, {"look", a.catCmd()}, {"look", a.diffCmd()}, {"look", a.waitCmd()}, {"look", a.whyCmd()}, {"look", a.verifyCmd()}, {"look", a.doctorCmd()},
		{"look", a.conflictsCmd()}, {"look", a.heldCmd()},
		{"act", a.publishCmd()}, {"act", a.revertCmd()}, {"act", a.rollbackCmd()}, {"act", a.rolloutCmd()}, {"act", a.resyncCmd()}, {"act", a.pushCmd()}, {"act", a.receiveCmd()}, {"act", a.targetsCmd()}, {"act", a.approveCmd()}, {"act", a.restoreCmd()}, {"act", a.retryCmd()}, {"act", a.holdCmd()}, {"act", a.drainCmd()}, {"act", a.removeCmd()},
		{"act", a.promoteCmd()}, {"act", a.demoteCmd()}, {"act", a.transferCmd()}, {"act", a.rotateCACmd()},
		{"act", a.recoverCmd()}, {"act", a.backupCmd()}, {"act", a.restoreClusterCmd()}, {"act", a.materializeCmd()}, {"act", a.presetCmd()}, {"act", a.configCmd()},
		{"more", a.demoCmd()}, {"more", a.versionCmd()},
	} {
		c.cmd.GroupID = c.group
		root.AddCommand(c.cmd)
	}
	documentExits(root)
	return root
}

// helpCmd works like cobra's help command, but fails for unknown commands.
func helpCmd() *cobra.Command {
	return &cobra.Command{
		Use: "help [COMMAND]", Short: "Help about any command",
		Example: "  gatesync help status",
		RunE: func(cmd *cobra.Command, args []string) error {
			of, rest, err := cmd.Root().Find(args)
			if err != nil || of.HasSubCommands() && len(rest) > 0 {
				return unknownCommand(of, rest[0])
			}
			of.InitDefaultHelpFlag()
			return of.Help()
		},
	}
}

// env returns the GATESYNC_ variable of that name, or otherwise when it is not set.
func (a *app) env(name, otherwise string) string {
	prefix := config.EnvPrefix + name + "="
	for _, kv := range a.Environ {
		if v, ok := strings.CutPrefix(kv, prefix); ok && config.Typed(v) != "" {
			return config.Typed(v)
		}
	}
	return otherwise
}

// jsonFlag adds --json to a command that prints facts.
func (a *app) jsonFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&a.json, "json", false, "print JSON for programs")
	return cmd
}

// buildVersion returns the version of a program that `go install` has built.
func buildVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "devel"
}
