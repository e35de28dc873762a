package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/offline"
)

// joinFlags are the flags of join and up about the cluster that a node joins.
type joinFlags struct {
	nodeFlags
	token                           string
	adopt, again, witness, observer bool
}

func (f *joinFlags) add(cmd *cobra.Command) {
	f.nodeFlags.add(cmd)
	cmd.Flags().StringVar(&f.token, "token", "", "join token (or GATESYNC_TOKEN, which no process list shows)")
	cmd.Flags().BoolVar(&f.adopt, "adopt", false, "spread files that only this node's trees have")
	cmd.Flags().BoolVar(&f.witness, "witness", false, "a node without a tree, which holds log and content, and votes")
	observerFlag(cmd, &f.observer, "a node outside of Raft, which gets the log from another node over connections of its own")
}

// observerFlag adds --observer to a command. Scripts know the flag by its old name.
func observerFlag(cmd *cobra.Command, observer *bool, usage string) {
	cmd.Flags().BoolVar(observer, "observer", false, usage)
	cmd.Flags().BoolVar(observer, "follower", false, "the old name of --observer")
	_ = cmd.Flags().MarkHidden("follower") // fails only for a flag that does not exist
}

func (a *app) joinCmd() *cobra.Command {
	var f joinFlags
	cmd := &cobra.Command{
		Use:   "join HOST:PORT",
		Short: "Make this node a member of an existing cluster",
		Long: `Make this node a member of an existing cluster, through any running member. The
port of that member may be left out if it is 7946. ` + "`gatesync up`" + ` does the same and
also runs the daemon.

The token comes from ` + "`gatesync token`" + ` on a member. The key of this node is
created here and never leaves this machine.

Without --tree the trees are found in the cluster. They get the paths that they
have on that member, and the rules of the cluster.

Files that are in this node's trees but not in the cluster's are held: neither
deleted nor spread, until ` + "`gatesync approve`" + ` or ` + "`gatesync restore`" + `. With --adopt
they are spread at once.

With --write never, edits in this node's trees are not spread. They are undone
and kept aside, or with --edits report they stay and are shown.

With --witness this node has no tree. It holds the log and the content of all
trees, and votes. Next to two gateways it is the third voter, so either of them
may fail.

With --observer this node takes no part in Raft. It connects to one member or to
another observer, and receives the log from it. It needs no connection from
outside, so it works behind a firewall or NAT. A node that joins when Raft has
enough members (the setting "members_max") becomes an observer by itself.

With --again a node comes back as a new member, because it was removed, or
because its identity or its part of the log is damaged or lost. It keeps its
trees, its content and the settings in gatesync.yaml, so --name, --listen and
--tree are not given. If its former self is still a member, remove that first.`,
		Example: `  gatesync join 10.0.0.1 --token gs1-…

  # with paths and a name of its own
  gatesync join 10.0.0.1:7946 --token gs1-… --data-dir /var/lib/gatesync \
    --name gw2 --listen 10.0.0.2:7946 \
    --tree server=/opt/apim/repository/deployment/server,preset=wso2`,
		Args: exactArgs("HOST:PORT"),
	}
	f.add(cmd)
	cmd.Flags().BoolVar(&f.again, "again", false, "bring the node of this data directory back as a new member")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		made, err := a.join(cmd, &f, args[0])
		if err != nil {
			return err
		}
		if a.json {
			return a.printJSON(made)
		}
		what := "the trees"
		if f.witness {
			what = "the content of all trees"
		}
		a.printJoined(made)
		fmt.Fprintf(a.Stdout, "\nnext:\n  %s     # start the daemon; it fetches %s\n", config.StartCommand(a.dataDir), what)
		return nil
	}
	return a.jsonFlag(cmd)
}

// join makes the node of the data directory a member, through the member at an address.
func (a *app) join(cmd *cobra.Command, f *joinFlags, address string) (made offline.Made, err error) {
	via, err := config.MemberAddress(address)
	if err != nil {
		return made, usage(cmd, err)
	}
	o := offline.JoinOptions{
		Via: via, Token: cmp.Or(config.Typed(f.token), a.env("TOKEN", "")),
		Adopt: f.adopt, Again: f.again, Follower: f.observer, Version: a.Version,
	}
	cfg, err := a.joinConfig(cmd, f, o)
	if err != nil {
		return made, err
	}
	o.Witness, o.FindTrees, o.FindName = f.witness, !f.witness && len(cfg.Trees) == 0, !f.named
	return offline.Join(cmd.Context(), cfg, o)
}

// joinConfig returns the settings of a node that joins. They come from the flags, or with
// --again from its settings file. Flags that contradict each other are refused.
func (a *app) joinConfig(cmd *cobra.Command, f *joinFlags, o offline.JoinOptions) (cfg config.Config, err error) {
	if f.witness && len(f.trees) > 0 {
		return cfg, usage(cmd, errors.New("a witness has no tree: leave out --witness or --tree"))
	}
	f.treeless = true // a witness has none, and other nodes find them
	if o.Again {
		cfg, err = a.load(nil)
	} else {
		cfg, err = f.config(cmd, a)
	}
	if err != nil {
		return cfg, err
	}
	for _, t := range cfg.Trees {
		if write, _ := cfg.Direction(t); o.Adopt && write == "never" {
			return cfg, usage(cmd, fmt.Errorf("--adopt spreads files of tree %s, and write: never forbids that: leave out one of them", t.Name))
		}
	}
	if o.Token == "" {
		return cfg, usage(cmd, errors.New("--token is missing: `gatesync token` on a member prints one"))
	}
	return cfg, nil
}

func (a *app) printJoined(made offline.Made) {
	as := ""
	if made.Follower {
		as = ", an observer"
	}
	fmt.Fprintf(a.Stdout, "joined cluster %s as %s (%s)%s\n", made.Cluster, made.Name, made.Node, as)
	a.printAddress(made)
	for _, t := range made.Found {
		fmt.Fprintf(a.Stdout, "tree %s is in %s, as on that member\n", t.Name, t.Path)
	}
	for _, r := range made.Rules {
		fmt.Fprintf(a.Stdout, "tree %s has the rules of the cluster: %s\n", r.Tree, strings.Join(append([]string{"preset " + r.Preset}, r.Ignore...), ", ignore "))
	}
}
