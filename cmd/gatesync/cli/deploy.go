package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/deploy"
)

// deployTimeout is the default time limit of a deployment.
const deployTimeout = 10 * time.Minute

// deployFlags are the flags of deploy and its subcommands.
type deployFlags struct {
	commitFlags
	tree, id, rollout string
	guard             bool
	ends              bool // the command ends a deployment
}

func newDeployFlags(cmd *cobra.Command) *deployFlags {
	f := &deployFlags{}
	f.Wait, f.Timeout = "live", deployTimeout
	cmd.Flags().StringVar(&f.tree, "tree", "", treeUsage)
	return f
}

func (f *deployFlags) forCommit(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.guard, "guard", false, "commit nothing if more files are lost than the deletion guard allows")
	cmd.Flags().StringVar(&f.Wait, "wait", "live", "which nodes to wait for: live, all (including offline nodes), none")
	cmd.Flags().StringVar(&f.rollout, "rollout", "",
		"rollout rules, like canary=1,step=25%,health_for=30s, or off for all nodes at once (default: the tree's setting)")
}

func (f *deployFlags) forEnd(cmd *cobra.Command) {
	f.ends = true
	cmd.Flags().StringVar(&f.id, "id", "", "only the deployment with this id, as printed by deploy begin")
}

// deployTree returns the tree of `deploy` or of one of its subcommands.
func deployTree(cmd *cobra.Command, c client.Client, f *deployFlags) (string, error) {
	switch {
	case f.tree != "":
		return f.tree, nil
	case f.ends:
		return c.DeployingTree(cmd.Context())
	}
	return c.TreeToDeploy(cmd.Context(), cmd.Flags().Args())
}

// withDeploy checks the flags, and calls fn with the daemon.
func (a *app) withDeploy(cmd *cobra.Command, f *deployFlags, fn func(context.Context, client.Client, client.DeployOptions) error) error {
	rollout, err := parseRollout(f.rollout)
	if err != nil {
		return usage(cmd, err)
	}
	return a.withLocal(cmd.Context(), func(conn pb.LocalClient) error {
		c := a.client(conn)
		tree, err := deployTree(cmd, c, f)
		if err != nil {
			return err
		}
		return fn(cmd.Context(), c, client.DeployOptions{
			CommitOptions: f.CommitOptions, Tree: tree, ID: f.id, Rollout: rollout, Guard: f.guard,
		})
	})
}

func (a *app) deployCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "deploy [flags] -- COMMAND [ARG…]",
		Short: "Run a command, and commit what it changes in a tree as one revision",
		Long: `Run a command that writes into a tree, and commit everything that it has changed as
one revision. While the command runs, nothing leaves this node, changes of other
nodes wait, and the apply hook does not run. A deployment that leaves a folder like
carbonapps without any of its three or more artifacts is refused. The limit of the
deletion guard applies only with --guard. The check hook and the rollout apply, and
the result is reported as publish reports it.

Nothing is committed if the command fails, is interrupted or runs longer than
--timeout, if the check refuses the files, or if another node has changed one of
them meanwhile. The tree is then put back, and the changed content is kept as
saved copies. With --json, the command's output goes to standard error.

For several steps, as in Ansible, use deploy begin and deploy commit.`,
		Example: `  gatesync deploy -m "release 12" -- cp -r build/. ` + exampleTree + `
  gatesync deploy --tree server -- ./install-apis.sh`,
		Args: commandAfterDash,
	}
	f := newDeployFlags(cmd)
	f.forLog(cmd, "time limit for the command, and again for the commit and for the wait")
	f.forCommit(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		command := client.Command{Args: args, Environ: a.Environ, Stdin: a.Stdin, Stdout: unescaped(a.Stdout), Stderr: unescaped(a.Stderr)}
		if a.json {
			command.Stdout = command.Stderr
		}
		return a.withDeploy(cmd, f, func(ctx context.Context, c client.Client, o client.DeployOptions) error {
			o.Author = cmp.Or(o.Author, a.person())
			return a.reportDeploy(ctx, c, o, func() (client.Result, error) { return c.Deploy(ctx, a.dataDir, command, o) })
		})
	}
	cmd.AddCommand(a.deployBeginCmd(), a.deployCommitCmd(), a.deployAbortCmd())
	return a.jsonFlag(cmd)
}

// commandAfterDash checks that all arguments follow --, so that a mistyped subcommand is not run as a program.
func commandAfterDash(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) > 0 && cmd.ArgsLenAtDash() == 0:
		return nil
	case len(args) == 0:
		return usage(cmd, errors.New("name the command after --, or use deploy begin, deploy commit or deploy abort"))
	}
	return usage(cmd, fmt.Errorf("%q is not begin, commit or abort: put -- before a command that is to be run", args[0]))
}

// jsonDeployFailure is what `deploy` and `deploy commit` print with --json if they fail before the wait for the nodes.
type jsonDeployFailure struct {
	jsonEdit
	Error       string `json:"error"`
	CommandExit *int   `json:"command_exit,omitempty"` // if the command has failed
}

// reportDeploy calls commit, prints its result, and waits for the nodes as publish does.
func (a *app) reportDeploy(ctx context.Context, c client.Client, o client.DeployOptions, commit func() (client.Result, error)) error {
	e := editCommand{app: a, daemon: c, how: o.CommitOptions, differs: "differs from what the tree has"}
	e.edit = client.Edit{Tree: o.Tree, Summary: "deployed"}
	e.refusals = c.Refusals(ctx)

	res, err := commit()
	if err == nil {
		if err := e.report(ctx, res); err != nil {
			return err
		}
		return c.StillHeld(ctx, o.Tree)
	}
	j := jsonDeployFailure{jsonEdit: e.toJSON(res.Revision, nil, client.Replication{}), Error: err.Error()}
	if failed := (*client.CommandError)(nil); errors.As(err, &failed) {
		j.CommandExit = &failed.ExitCode
	}
	return errors.Join(err, a.printFacts(j))
}

func (a *app) deployBeginCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "begin",
		Short: "Begin a deployment: changes stay on this node until deploy commit",
		Long: `Begin a deployment. Earlier edits are committed first, and the tree is brought up to
date. From then on nothing leaves this node, and changes of other nodes wait.

End it with deploy commit or deploy abort. After --timeout the daemon aborts it, and
later writes are ordinary edits. A deployment survives a restart of the daemon.`,
		Example: `  gatesync deploy begin --tree server -m "release 12" --timeout 30m`,
	}
	f := newDeployFlags(cmd)
	f.forLog(cmd, "abort the deployment if it is not committed within this time")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withDeploy(cmd, f, func(ctx context.Context, c client.Client, o client.DeployOptions) error {
			o.Author = cmp.Or(o.Author, a.person())
			d, err := c.BeginDeploy(ctx, o)
			if err != nil {
				return err
			}
			fmt.Fprintf(a.textOut(), "deployment %s has begun in tree %s at revision %s\n", d.ID, d.Tree, text.Count(uint64(d.Revision)))
			fmt.Fprintf(a.textErr(), "end it before %s with: gatesync deploy commit --tree %s%s\n",
				stamp(d.Deadline.UnixNano()), d.Tree, a.pastedDataDir())
			return a.printFacts(d)
		})
	}
	return a.jsonFlag(cmd)
}

func (a *app) deployCommitCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "commit",
		Short: "Commit everything that has changed since deploy begin, as one revision",
		Long: `Commit everything that has changed in the tree since deploy begin as one revision, and
wait for the nodes as publish does. If that is not possible, the tree is put back,
and the changed content is kept as saved copies. The command fails if the deployment
has timed out or was aborted.`,
		Example: `  gatesync deploy commit --wait all`,
	}
	f := newDeployFlags(cmd)
	f.forLog(cmd, "time limit for the commit, and again for the wait")
	cmd.Flags().Lookup("author").Usage = "author to record in the log (default: that of deploy begin)"
	f.forCommit(cmd)
	f.forEnd(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withDeploy(cmd, f, func(ctx context.Context, c client.Client, o client.DeployOptions) error {
			return a.reportDeploy(ctx, c, o, func() (client.Result, error) { return c.CommitDeploy(ctx, o) })
		})
	}
	return a.jsonFlag(cmd)
}

// jsonAbort is what `deploy abort` prints with --json.
type jsonAbort struct {
	Tree    string `json:"tree"`
	Aborted bool   `json:"aborted"` // false if no deployment was open
	PutBack int    `json:"put_back"`
}

func (a *app) deployAbortCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "abort",
		Short: "End a deployment and put the tree back",
		Long: `End a deployment without a commit. The tree is put back, and the changed content is
kept as saved copies. A command that runs under gatesync deploy is stopped first.
It is no error if no deployment is open.`,
		Example: `  gatesync deploy abort`,
	}
	f := newDeployFlags(cmd)
	f.forEnd(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withDeploy(cmd, f, func(ctx context.Context, c client.Client, o client.DeployOptions) error {
			putBack, none, err := c.AbortDeploy(ctx, o, cmp.Or(a.person(), "a user")+" ran `gatesync deploy abort`")
			switch {
			case err != nil:
				return err
			case none != "":
				fmt.Fprintln(a.textOut(), none)
			default:
				fmt.Fprintf(a.textOut(), "the deployment is aborted; %s\n", deploy.Aftermath(putBack, nil))
			}
			return a.printFacts(jsonAbort{Tree: o.Tree, Aborted: none == "", PutBack: putBack.Paths})
		})
	}
	return a.jsonFlag(cmd)
}
