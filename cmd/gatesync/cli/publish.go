package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/node/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) publishCmd() *cobra.Command {
	var p client.PublishOptions
	var how commitFlags
	var ifChanged bool
	cmd := &cobra.Command{
		Use:   "publish FILE…",
		Short: "Put files into a tree on all nodes, all of them or none",
		Long: `Put files into a tree as one revision: all of them are committed, or none. Each FILE
gets the path in the tree that it has below --from, and a directory stands for all
that is in it. --remove deletes a path of the tree in the same revision.

Identical files are skipped, and files that differ are overwritten and keep their
mode. If nothing differs there is no new revision. With --expect nothing is committed
if one of the files has changed after that revision.

If the tree has a check, the files pass it first. The command waits until every live
node has them and its hooks have run, and lists the nodes. It does so also if nothing
differs, so that it can be repeated after an interruption. With --if-changed it then
ends at once.`,
		Example: `  gatesync publish --data-dir /var/lib/gatesync --from build .
  gatesync publish --data-dir /var/lib/gatesync --tree server --to conf routes.xml --remove conf/old.xml
  gatesync publish --data-dir /var/lib/gatesync --from build --wait all --timeout 2m --json .`,
	}
	fl := cmd.Flags()
	fl.StringVar(&p.Tree, "tree", "", "the tree (needed if there are several)")
	pathVar(fl, &p.From, "from", "the directory that the files are in (default: the current one)")
	fl.StringVar(&p.To, "to", "", "the directory of the tree that they are for (default: the tree's own)")
	fl.StringArrayVar(&p.Remove, "remove", nil, "delete this path of the tree, with all below it; may be repeated")
	countVar(fl, &p.Expect, "expect", "refuse if one of the files has changed after this revision")
	var rollout string
	fl.StringVar(&rollout, "rollout", "", "to which nodes first, like canary=1,step=25%,health_for=30s; off: to all at once (default: as the settings say)")
	fl.BoolVar(&ifChanged, "if-changed", false, "if nothing differs, end at once and do not wait for the nodes")
	how.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && len(p.Remove) == 0 {
			return usage(cmd, errors.New("name the files, or . for all that are in the directory"))
		}
		if err := how.check(cmd); err != nil {
			return err
		}
		var err error
		if p.Rollout, err = parseRollout(rollout); err != nil {
			return usage(cmd, err)
		}
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			if cfg, err := a.load(nil); err == nil { // otherwise the daemon refuses ignored paths
				if rules, err := datadir.CompileIgnores(cfg); err == nil {
					p.Ignores = rules
				}
			}
			e := editCommand{app: a, daemon: a.client(c), how: how.CommitOptions, ifChanged: ifChanged, differs: "differs from what the tree has"}
			if e.edit, err = e.daemon.Publish(cmd.Context(), args, p); err != nil {
				return err
			}
			return e.run(cmd.Context())
		})
	}
	return a.jsonFlag(cmd)
}
