package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/text"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// restartDaemon restarts the daemon of a machine where gatesync is installed as a service.
const restartDaemon = "systemctl restart gatesync"

func (a *app) configCmd() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Show the settings that are in force, check a file, or change a value",
		Long: `Show the settings of this node, and where each value comes from: a line of
gatesync.yaml, a variable, or a flag. With --all, also those that have their default.

The settings are those that the running daemon uses. If gatesync.yaml has changed
since, the command says what is not in force yet.`,
		Example: "  gatesync config\n  gatesync config check /tmp/gatesync.yaml\n  gatesync config set log.level debug",
		Args:    noArgs,
	}
	cmd.Flags().BoolVar(&all, "all", false, "also show the defaults")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := a.settings(cmd.Context(), false)
		if err != nil {
			return err
		}
		if a.json {
			return a.printJSON(s)
		}
		rows := [][]string{{"KEY", "VALUE", "FROM"}}
		for _, x := range s.InForce {
			if all || x.From != config.FromDefault {
				rows = append(rows, []string{x.Key, showValue(x.Value), x.From})
			}
		}
		table(a.Stdout, rows)
		if !all {
			fmt.Fprintln(a.Stdout, "\nall others have their default (--all)")
		}
		a.printPendingSettings(s)
		return nil
	}
	cmd.AddCommand(a.configCheckCmd(), a.configSetCmd(), a.configReloadCmd())
	return a.jsonFlag(cmd)
}

func showValue(v string) string {
	if v == "" {
		return `""`
	}
	return text.Path(v)
}

// printPendingSettings names what gatesync.yaml says and the daemon does not do yet.
func (a *app) printPendingSettings(s status.Settings) {
	if soon := slices.DeleteFunc(slices.Clone(s.Waiting), func(k string) bool { return slices.Contains(s.Restart, k) }); len(soon) > 0 {
		fmt.Fprintf(a.Stdout, "changed since, and in force after `gatesync config reload`: %s\n", strings.Join(soon, ", "))
	}
	if len(s.Restart) > 0 {
		fmt.Fprintf(a.Stdout, "changed since, and in force after a restart (`%s`): %s\n", restartDaemon, strings.Join(s.Restart, ", "))
	}
}

// settings asks the daemon. Without one, or if it is of an older version, the settings file
// and the variables of this command count.
func (a *app) settings(ctx context.Context, reload bool) (s status.Settings, err error) {
	err = a.withLocal(ctx, func(c pb.LocalClient) error {
		res, err := c.Settings(ctx, &pb.SettingsRequest{Reload: reload})
		if err != nil {
			return err
		}
		return json.Unmarshal(res.GetJson(), &s)
	})
	var off *local.NotRunningError
	old := grpcstatus.Code(err) == codes.Unimplemented
	if old && reload {
		return s, fmt.Errorf("the daemon has an older version, which cannot do this: restart it (`%s`)", restartDaemon)
	}
	if reload || !old && !errors.As(err, &off) {
		return s, err
	}
	_, s.InForce, err = config.Explain(a.dataDir, config.Source{Environ: a.Environ})
	s.Waiting, s.Restart = []string{}, []string{}
	return s, err
}

func (a *app) configCheckCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check [FILE]",
		Short: "Say whether a settings file can be used, and what is wrong in which line",
		Long: `Read a settings file as the daemon would, and name each fault with its line. Without
FILE, the one of this node is checked. Nothing is changed.`,
		Example: "  gatesync config check\n  gatesync config check /tmp/gatesync.yaml",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return nil
			}
			return usage(cmd, errors.New("name one FILE"))
		},
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		file := config.Path(a.dataDir)
		if len(args) > 0 {
			file = args[0]
		}
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		_, all, err := config.Check(content, file, a.dataDir, config.Source{})
		if err != nil {
			return err
		}
		if a.json {
			return a.printJSON(list(all))
		}
		set := slices.DeleteFunc(all, func(s config.Setting) bool { return s.From == config.FromDefault })
		fmt.Fprintf(a.Stdout, "%s can be used; it sets %s\n", text.Path(file), text.Plural(len(set), "key"))
		return nil
	}
	return a.jsonFlag(cmd)
}

func (a *app) configSetCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set KEY VALUE",
		Short: "Change a value in gatesync.yaml, and in the running daemon where that is possible",
		Long: `Change one value in gatesync.yaml. Comments and everything else in the file stay, and
a value that cannot be used is refused. Lists are separated by commas, and "" empties
a value.

A running daemon takes over at once what it can, and the command says if the value
needs a restart. Settings of trees are changed in the file itself.`,
		Example: `  gatesync config set log.level debug
  gatesync config set limit "10 MB/s"
  gatesync config set history.keep "60 days"`,
		Args: exactArgs("KEY", "VALUE"),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		key := args[0]
		if err := config.Set(a.dataDir, key, args[1]); err != nil {
			return err
		}
		s, err := a.settings(cmd.Context(), true)
		var off *local.NotRunningError
		running := !errors.As(err, &off)
		if err != nil && running {
			return fmt.Errorf("gatesync.yaml is changed, but: %w", err)
		}
		if a.json {
			return a.printJSON(s)
		}
		a.printSetResult(key, s, running)
		return nil
	}
	return a.jsonFlag(cmd)
}

// printSetResult says whether a key that was written to the file is in force.
func (a *app) printSetResult(key string, s status.Settings, running bool) {
	i := slices.IndexFunc(s.InForce, func(x config.Setting) bool { return x.Key == key })
	switch {
	case !running || i < 0:
		fmt.Fprintf(a.Stdout, "%s is written; the daemon uses it from its next start\n", key)
	case slices.Contains(s.Restart, key):
		fmt.Fprintf(a.Stdout, "%s is written, and needs a restart: `%s`\n", key, restartDaemon)
	case !strings.HasPrefix(s.InForce[i].From, "gatesync.yaml"):
		fmt.Fprintf(a.Stdout, "%s is written, but %s overrides it: %s\n", key, s.InForce[i].From, showValue(s.InForce[i].Value))
	default:
		fmt.Fprintf(a.Stdout, "%s is %s now\n", key, showValue(s.InForce[i].Value))
	}
}

func (a *app) configReloadCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Have the daemon read gatesync.yaml again",
		Long: `Have the daemon read gatesync.yaml again, as ` + "`systemctl reload gatesync`" + ` does. The
command says what has changed, and what needs a restart. If the file has a fault,
nothing changes.`,
		Example: "  gatesync config reload",
		Args:    noArgs,
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := a.settings(cmd.Context(), true)
		if err != nil {
			return err
		}
		if a.json {
			return a.printJSON(s)
		}
		if len(s.Applied) > 0 {
			fmt.Fprintf(a.Stdout, "in force now: %s\n", strings.Join(s.Applied, ", "))
		}
		a.printPendingSettings(s)
		if len(s.Applied)+len(s.Waiting) == 0 {
			fmt.Fprintln(a.Stdout, "nothing has changed")
		}
		return nil
	}
	return a.jsonFlag(cmd)
}
