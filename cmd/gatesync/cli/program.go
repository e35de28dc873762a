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
	Launcher       string   // see node.Options
}

// app is one run of a Program, with the flags that several commands have.
type app struct {
	Program
	dataDir string
	json    bool
	daemon  daemonLinks
	// otherNode is the name of the node that the output is about, or "" for this node.
	otherNode string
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

// Command returns the program's commands, for the generators of manual pages and completions.
func (p Program) Command() *cobra.Command {
	return (&app{Program: p, dataDir: defaultDataDir}).root()
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "gatesync",
		Short: "Keeps directories identical on every node of a gateway cluster",
		Long: `gatesync keeps directories identical on every node of a gateway cluster.

A daemon runs beside each gateway. Each replicated directory is called a tree. You can
edit files on any node. All nodes receive the changes in the same order, as complete
files, and no content is lost.

Exit codes: 0 done · 1 failed · 2 wrong usage · 3 differences found ·
4 held by a guard (see ` + "`gatesync held`" + `) · 5 no quorum`,
		Example: `  # the first node
  gatesync up --tree server=/opt/gateway/repository/deployment/server,preset=wso2

  # on the same machine: print a token and the command for the second machine
  gatesync token

  # on the second machine
  gatesync up 10.0.0.1 --token TOKEN

  # run a demo cluster on this machine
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
		&cobra.Group{ID: "look", Title: "Inspect:"},
		&cobra.Group{ID: "act", Title: "Change and repair:"},
		&cobra.Group{ID: "more", Title: "Other:"},
	)
	root.SetHelpCommandGroupID("more")
	root.SetCompletionCommandGroupID("more")
	add := func(group string, cmds ...*cobra.Command) {
		for _, cmd := range cmds {
			cmd.GroupID = group
			root.AddCommand(cmd)
		}
	}
	add("node", a.asDaemon(a.upCmd()), a.initCmd(), a.tokenCmd(), a.secretCmd(), a.joinCmd(), a.asDaemon(a.runCmd()))
	add("look", a.statusCmd(), a.topCmd(), a.notifyCmd(), a.openCmd(), a.membersCmd(), a.logCmd(), a.showCmd(), a.catCmd(),
		a.diffCmd(), a.waitCmd(), a.whyCmd(), a.verifyCmd(), a.doctorCmd(), a.conflictsCmd(),
		a.heldCmd(), a.actionsCmd())
	add("act", a.publishCmd(), a.deployCmd(), a.revertCmd(), a.rollbackCmd(), a.rolloutCmd(), a.resyncCmd(), a.pushCmd(),
		a.rsyncCmd(), a.receiveCmd(), a.targetsCmd(), a.approveCmd(), a.restoreCmd(), a.retryCmd(), a.holdCmd(), a.moveCmd(),
		a.drainCmd(), a.leaveCmd(), a.removeCmd(), a.promoteCmd(), a.demoteCmd(), a.transferCmd(), a.rotateCACmd(),
		a.recoverCmd(), a.backupCmd(), a.restoreClusterCmd(), a.materializeCmd(), a.presetCmd(),
		a.lockCmd(), a.rulesCmd(), a.configCmd(), a.treesCmd())
	add("more", a.probeCmd(), a.demoCmd(), a.versionCmd(), a.hookServiceCmd())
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
	cmd.Flags().BoolVar(&a.json, "json", false, "print JSON")
	return cmd
}

// buildVersion returns the version of a program that `go install` has built.
func buildVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "devel"
}
