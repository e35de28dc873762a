package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// restartDaemon restarts the daemon of a machine where gatesync is installed as a service.
const restartDaemon = "systemctl restart gatesync"

func (a *app) configCmd() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Show, check or change the settings",
		Long: `Show the settings of this node and the source of each value: a line of
gatesync.yaml, an environment variable or a flag. --all includes the defaults.

These are the settings that the running daemon uses. If gatesync.yaml has changed
since it was loaded, the command also lists the changes that are not in effect yet.

--node shows the settings of another node, without its secrets and the commands of
its hooks. They can only be changed on that machine.`,
		Example: "  gatesync config\n  gatesync config check /tmp/gatesync.yaml\n  gatesync config set log.level debug",
	}
	cmd.Flags().BoolVar(&all, "all", false, "also show the defaults")
	var on nodeChoice
	on.nodeFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.showSettings(cmd.Context(), on, func(a *app, s status.Settings) error {
			rows := [][]string{{"KEY", "VALUE", "FROM"}}
			for _, x := range s.InForce {
				if all || x.From != config.FromDefault {
					rows = append(rows, []string{x.Key, showValue(x.Value), x.From})
				}
			}
			table(a.textOut(), rows)
			if !all {
				fmt.Fprintln(a.textOut(), "\nall other settings have their default values (see --all)")
			}
			a.printPendingSettings(s)
			return a.printFacts(s)
		})
	}
	cmd.AddCommand(a.configCheckCmd(), a.configGetCmd(), a.configSetCmd(), a.configUnsetCmd(), a.configReloadCmd())
	return a.jsonFlag(cmd)
}

// keyList joins changed keys. It names a tree that was added or removed once, instead of all its keys.
func keyList(keys []string) string {
	short := slices.Clone(keys)
	for _, key := range keys {
		if tree, ok := strings.CutSuffix(key, ".name"); ok && strings.HasPrefix(key, "trees.") {
			short = append(slices.DeleteFunc(short, func(k string) bool { return strings.HasPrefix(k, tree+".") }), tree)
		}
	}
	return strings.Join(short, ", ")
}

// printPendingSettings lists the changes in gatesync.yaml that are not in effect yet.
func (a *app) printPendingSettings(s status.Settings) {
	var b strings.Builder
	soon := slices.DeleteFunc(slices.Clone(s.Waiting), func(k string) bool { return slices.Contains(s.Restart, k) })
	printOptional(&b, "changed, takes effect after `gatesync config reload`: %s\n", keyList(soon))
	printOptional(&b, "a reload is refused now: %s\n", s.Refused)
	printOptional(&b, "changed, takes effect after a restart (`"+restartDaemon+"`): %s\n", strings.Join(s.Restart, ", "))
	fmt.Fprint(a.textOut(), a.fromOtherNode(b.String()))
}

// settings asks the daemon. Without one, the settings file and the variables of this command count.
func (a *app) settings(ctx context.Context, reload bool) (s status.Settings, err error) {
	s, err = client.Decode[status.Settings](a.ask().Settings(ctx, &pb.SettingsRequest{Reload: reload}))
	if reload || !notRunning(err) {
		return s, err
	}
	_, s.InForce, err = config.Explain(a.dataDir, config.Source{Environ: a.Environ})
	s.Waiting, s.Restart = []string{}, []string{}
	return s, err
}

func (a *app) configCheckCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check [FILE]",
		Short: "Check a settings file for errors",
		Long: `Read a settings file as the daemon would, and report each error with its line
number. Without FILE, check the settings file of this node.`,
		Example: "  gatesync config check\n  gatesync config check /tmp/gatesync.yaml",
		Args:    countedArgs(0, 1, "name one FILE"),
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		file := config.Path(a.dataDir)
		if len(args) > 0 {
			file = args[0]
		}
		content, err := smallfile.Read(file, smallfile.Settings)
		if err != nil {
			return err
		}
		_, all, err := config.Check(content, file, a.dataDir, config.Source{})
		if err != nil {
			return err
		}
		set := slices.DeleteFunc(slices.Clone(all), func(s config.Setting) bool { return s.From == config.FromDefault })
		return a.printResult(list(all), "%s is valid; it sets %s\n", text.Path(file), text.Plural(len(set), "key"))
	}
	return a.jsonFlag(cmd)
}

func (a *app) configReloadCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Make the daemon reload gatesync.yaml",
		Long: `Make the daemon reload gatesync.yaml, like ` + "`systemctl reload gatesync`" + `. The command
lists the settings that have changed and those that need a restart. If the file
has an error, nothing changes. Trees are opened, closed or reopened as needed.`,
		Example: "  gatesync config reload",
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := a.settings(cmd.Context(), true)
		if err != nil {
			return err
		}
		if len(s.Applied) > 0 {
			fmt.Fprintf(a.textOut(), "now in effect: %s\n", keyList(s.Applied))
			a.printServiceAdvice(cmd.Context(), s.Applied)
		}
		a.printPendingSettings(s)
		if len(s.Applied)+len(s.Waiting) == 0 {
			fmt.Fprintln(a.textOut(), "nothing has changed")
		}
		return a.printFacts(s)
	}
	return a.jsonFlag(cmd)
}

func showValue(v string) string { return cmp.Or(text.Path(v), `""`) }
