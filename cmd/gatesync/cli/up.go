package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/up"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/node"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/transport"
)

func (a *app) upCmd() *cobra.Command {
	var f upFlags
	cmd := &cobra.Command{
		Use:   "up [HOST:PORT]",
		Short: "Create or join a cluster, and run the daemon",
		Long: `Run the daemon of this node. If the data directory has no node yet, create one first.
Without HOST:PORT this creates a new cluster. With HOST:PORT and a token it joins
that member's cluster. It waits for members and DNS names that are not there yet, and
answers /healthz meanwhile. Once the node exists, the settings count: the command
names the setup flags that differ from them, and uses HOST:PORT only to find members.
So you can always start the node with the same command. If both the list and the
secret are new to its cluster, the node is taken for a clone and does not start.
A token of another cluster is refused.

With --gateway it sets up an installed WSO2 API Manager, nginx, HAProxy or Tomcat. It
finds the trees, their preset and owner, and the hooks, prints them, and writes them
to gatesync.yaml. A node without hooks gets them. A joiner without --gateway and --tree
looks for the cluster's kind of gateway. --dry-run only prints; for a joiner it also
lists the files that would be replaced, added and held, and the token stays valid.
wso2=DIR or tomcat=DIR points an existing node at another directory of its product.

With --service the daemon runs as a systemd service, and the command returns when the
daemon has passed a trial write and the check in each tree. The service is given
access to the tree directories.

In containers you can use variables instead: GATESYNC_TREE and GATESYNC_GATEWAY
(separated by spaces), GATESYNC_JOIN for HOST:PORT, GATESYNC_SECRET,
GATESYNC_SECRET_FILE, GATESYNC_TOKEN, GATESYNC_TOKEN_FILE, and GATESYNC_NAME, _LISTEN,
_ADVERTISE and _HTTP.

To use the same command on all nodes, give HOST:PORT as a comma-separated list of
nodes, or as a DNS name with several addresses. A node finds itself in the list by its
address or its full name, and advertises that entry. A node that is not in the list
only joins. A cluster is created only if a majority of the list knows none.

With --secret-file any node of the list may create the cluster, and the others join
with the same secret. Make it in advance with ` + "`gatesync secret new`" + `.

With --token-file the first node of the list creates the cluster and writes a token to
the file. The others wait for that file, and all keep its token valid.`,
		Example: `  # the first machine; or haproxy, tomcat, wso2=/opt/apim
  sudo gatesync up --service --gateway nginx

  # another machine; ` + "`gatesync token`" + ` prints its command
  sudo gatesync up --service --gateway nginx 10.0.0.1 --token gs1-…

  # the same command on every machine
  sudo gatesync up --service --gateway nginx gw1,gw2,gw3 --secret-file secret

  # any other directory, which is only copied: no check, no reload
  sudo gatesync up --service --tree files=/srv/files`,
		Args: atMostOne("HOST:PORT"),
	}
	f.add(cmd, a)
	pathVar(cmd.Flags(), &f.tokenFile, "token-file", "file with the join token, or where the first node writes it")
	cmd.Flags().BoolVar(&f.service, "service", false, "run the daemon as a systemd service that also starts at boot")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := f.complete(a, args); err != nil {
			return usage(cmd, err)
		}
		if f.dryRun {
			return a.dryJoin(cmd, &f.joinFlags, f.members, f.tokenFile)
		}
		if f.service {
			if err := a.checkService(cmd, &f); err != nil {
				return err
			}
		} else if err := a.refuseForeground(); err != nil {
			return err
		}
		var badSecret error
		f.secret, badSecret = a.joinSecret(f.secretFile)
		_, err := datadir.Dir(a.dataDir).ReadNode()
		switch {
		case errors.As(err, new(*datadir.PartError)) && !f.service:
			err = nil // the daemon joins again if it can, and otherwise reports the loss
		case err == nil:
			if err := a.resume(cmd.Context(), &f); err != nil {
				return err
			}
			if err := a.printDifferences(cmd, &f); err != nil {
				return err
			}
			if badSecret != nil {
				a.warnOfSecret(badSecret)
			}
		case errors.Is(err, fs.ErrNotExist) && badSecret != nil:
			err = usage(cmd, badSecret)
		case errors.Is(err, fs.ErrNotExist):
			err = a.makeNode(cmd, &f)
		}
		if errors.Is(err, context.Canceled) && !f.service { // as the daemon ends on SIGTERM
			fmt.Fprintln(a.Stderr, "stopped before this node became a member")
			return nil
		}
		if err != nil {
			return err
		}
		a.proposeWorkerRole()
		a.warnOfStandby()
		if f.service {
			return a.startService(cmd, &f)
		}
		if f.added && a.daemonAnswers(cmd.Context()) {
			if _, err := a.settings(cmd.Context(), true); err != nil {
				return err
			}
			fmt.Fprintln(a.Stdout, "the running daemon has the new settings")
			return a.tryDaemon(cmd.Context())
		}
		a.daemon.trial = f.added || f.startsNow && len(f.plans) > 0
		defer periodic.InBackground(cmd.Context(), func(ctx context.Context) { a.offerSecret(ctx, f.secret) })()
		if f.tokenFile != "" {
			self, _ := datadir.Dir(a.dataDir).ReadNode() // the start of the daemon reports a failure
			file := tokenFile{path: f.tokenFile, create: len(f.members) == 0 || !self.Joiner}
			defer periodic.InBackground(cmd.Context(), func(ctx context.Context) { a.keepTokenFile(ctx, file) })()
		}
		return a.serve(cmd, a.seedFlags(&f), f.credential)
	}
	return cmd
}

// upFlags are the flags and the arguments of up.
type upFlags struct {
	joinFlags
	members   []string // addresses of the cluster's nodes, perhaps with this one
	tokenFile string
	secret    transport.Secret // read once, because the file may be a pipe
	joined    bool             // this run has joined a cluster
}

// complete reads the list, and the variables for flags that are not set.
func (f *upFlags) complete(a *app, args []string) error {
	list := a.env("JOIN", "")
	if len(args) > 0 {
		list = args[0]
	}
	for _, typed := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		address, err := config.MemberAddress(typed)
		if err != nil {
			return err
		}
		f.members = lists.AppendNew(f.members, address)
	}
	f.token = cmp.Or(config.Typed(f.token), a.env("TOKEN", ""))
	f.tokenFile = cmp.Or(f.tokenFile, a.env("TOKEN_FILE", ""))
	return nil
}

// credential returns what the daemon shows to join again. The token file is read each time, because
// its token is renewed.
func (f *upFlags) credential() (node.Credential, error) {
	c := node.Credential{Token: f.token, Secret: f.secret}
	if c.Token != "" || f.tokenFile == "" {
		return c, nil
	}
	token, err := readCredential(f.tokenFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && f.secret.IsZero() {
		return c, fmt.Errorf("--token-file: %w", err)
	}
	c.Token = token
	return c, nil
}

// resume compares the list, the token and the secret with those of the existing node.
func (a *app) resume(ctx context.Context, f *upFlags) error {
	cfg, err := a.load(nil)
	if err != nil {
		return nil // the start of the daemon reports bad settings
	}
	return up.Resume(ctx, up.Options{
		Config: cfg, Members: f.members, TokenFile: f.tokenFile, Progress: a.Stderr,
		Join: offline.JoinOptions{Token: f.token, Secret: f.secret},
	})
}

// makeNode creates the node of an empty data directory.
func (a *app) makeNode(cmd *cobra.Command, f *upFlags) error {
	f.startsNow = true
	res, err := a.foundOrJoin(cmd, f)
	if err == nil {
		err = f.ownCreated(res.Made)
	}
	switch {
	case errors.Is(err, up.ErrNoToken), errors.Is(err, up.ErrNoMember):
		return usage(cmd, err)
	case err != nil:
		return err
	case res.Founded:
		a.printCreated(res.Made)
		fmt.Fprintf(a.Stdout, "for the next node: gatesync token%s\n", a.dataDirFlag())
	default:
		f.joined = true
		a.printJoined(res.Made)
	}
	fmt.Fprintln(a.Stdout)
	return nil
}

func (a *app) foundOrJoin(cmd *cobra.Command, f *upFlags) (res up.Result, err error) {
	o := up.Options{Members: f.members, TokenFile: f.tokenFile, Progress: a.Stderr}
	o.Found = func(ctx context.Context, cfg config.Config) (offline.Made, error) {
		switch {
		case f.witness || f.observer || f.adopt && len(f.members) == 0:
			return offline.Made{}, usage(cmd, errors.New("--witness, --observer and --adopt are for a node that joins: "+
				"name a member, like `gatesync up 10.0.0.1`"))
		case len(cfg.Trees) == 0:
			return offline.Made{}, treeMissing(cmd)
		}
		return offline.InitWithSecret(ctx, withNewestRules(cfg), o.Join.Secret)
	}
	if o.Config, o.Join, err = a.joinSettings(cmd, &f.joinFlags); err != nil {
		return res, err
	}
	o.Join.Secret = f.secret
	return up.Make(cmd.Context(), o)
}

// printDifferences names the flags that an existing node does not follow. It follows only a new --gateway.
func (a *app) printDifferences(cmd *cobra.Command, f *upFlags) error {
	flags := map[string]string{}
	cmd.Flags().Visit(func(flag *pflag.Flag) { flags[flag.Name] = flag.Value.String() })
	if share, err := filepath.Abs(f.settings.Share); err == nil && f.settings.Share != "" {
		flags["share"] = share
	}
	var trees []config.Tree
	var lines []string
	for _, s := range a.listOrEnv(f.trees, "TREE") {
		if t, err := a.parseTree(s); err != nil {
			lines = append(lines, err.Error())
		} else {
			trees = append(trees, t)
		}
	}
	if f.service && a.seedFlags(f) != nil { // the service reads only the settings
		lines = append(lines, "the list "+strings.Join(f.members, ",")+" has addresses that `seeds` lacks")
	}
	lacks, err := a.addGateways(cmd, &f.gatewayFlags, trees)
	if err != nil {
		return err
	}
	lines = append(lines, lacks...)
	differences, _ := up.Differences(a.dataDir, a.Environ, flags, trees) // the start of the daemon reports bad settings
	if lines = append(lines, differences...); len(lines) > 0 {
		fmt.Fprintf(a.Stderr, "this node exists already, so these flags are ignored; to change the node, edit %s:\n  %s\n",
			config.Path(a.dataDir), strings.Join(lines, "\n  "))
	}
	return nil
}

// seedFlags returns the settings for this run that add the addresses of the list to the seeds.
func (a *app) seedFlags(f *upFlags) map[string]string {
	cfg, err := a.load(nil)
	added := slices.DeleteFunc(slices.Clone(f.members), func(m string) bool { return slices.Contains(cfg.Seeds, m) })
	if err != nil || len(added) == 0 {
		return nil
	}
	return map[string]string{"seeds": strings.Join(append(added, cfg.Seeds...), ",")}
}

// dataDirFlag returns the flag for commands about this node, if they need one.
func (a *app) dataDirFlag() string {
	if a.dataDir == defaultDataDir {
		return ""
	}
	return " --data-dir " + text.Quote(a.dataDir)
}
