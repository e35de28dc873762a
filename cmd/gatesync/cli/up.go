package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/text"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/wait"
)

func (a *app) upCmd() *cobra.Command {
	var f upFlags
	cmd := &cobra.Command{
		Use:   "up [HOST:PORT]",
		Short: "Create or join a cluster, and run the daemon",
		Long: `Run the daemon of this node. If the data directory has no node yet, create one first.
Without HOST:PORT this creates a new cluster. With HOST:PORT and a token it joins
that member's cluster. Once the node exists, the address, the token and the setup
flags are ignored, so you can always start the node with the same command.

With --service the daemon runs as a systemd service, and the command returns when the
daemon responds. The service is given access to the tree directories.

In containers you can use variables instead: GATESYNC_TREE (separated by spaces),
GATESYNC_JOIN for HOST:PORT, GATESYNC_TOKEN, GATESYNC_TOKEN_FILE, and
GATESYNC_NAME, _LISTEN, _ADVERTISE and _HTTP.

With --token-file several nodes can start unattended. The first node creates the
cluster and writes a token to the file, valid for 30 days and 100 nodes. The others
wait for that file. To use the same command on all nodes, give HOST:PORT as a
comma-separated list of nodes. The first node in the list creates the cluster. Each
node advertises the address that the list gives for it.`,
		Example: `  # a new cluster
  gatesync up --tree server=/opt/gateway/repository/deployment/server,preset=wso2

  # another node, with a token from ` + "`gatesync token`" + `
  gatesync up 10.0.0.1 --token gs1-…

  # the same as a service
  sudo gatesync up --service 10.0.0.1 --token gs1-…`,
		Args: atMostOne("HOST:PORT"),
	}
	f.add(cmd)
	pathVar(cmd.Flags(), &f.tokenFile, "token-file", "file with the join token, or where the first node writes it")
	cmd.Flags().BoolVar(&f.service, "service", false, "run the daemon as a systemd service that also starts at boot")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		members := a.env("JOIN", "")
		if len(args) > 0 {
			members = args[0]
		}
		f.members = strings.FieldsFunc(members, func(r rune) bool { return r == ',' || r == ' ' })
		if f.tokenFile == "" {
			f.tokenFile = a.env("TOKEN_FILE", "")
		}
		if f.service {
			if err := a.checkService(cmd, &f); err != nil {
				return err
			}
		}
		if err := a.makeNode(cmd, &f); err != nil {
			return err
		}
		a.proposeWorkerRole()
		if f.service {
			return a.startService(cmd)
		}
		return a.serveWithToken(cmd, &f)
	}
	return cmd
}

// upFlags are the flags and the arguments of up.
type upFlags struct {
	joinFlags
	members   []string // addresses of the cluster's nodes, perhaps with this one
	tokenFile string
	service   bool // systemd runs the daemon
}

// makeNode creates the node of the data directory, unless it exists.
func (a *app) makeNode(cmd *cobra.Command, f *upFlags) error {
	_, err := datadir.Dir(a.dataDir).ReadNode()
	if err == nil {
		return nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f.startsNow = true
	others, own, first := f.others(a.self(cmd, f))
	if f.advertise == "" {
		f.advertise = own // the others dial what the list says
	}
	if f.token == "" {
		f.token = a.env("TOKEN", "")
	}
	if f.token == "" && f.tokenFile != "" {
		if f.token, err = a.readToken(cmd, f.tokenFile, !first); err != nil {
			return err
		}
	}
	switch {
	case f.token != "" && len(others) > 0:
		return a.joinAny(cmd, f, others)
	case f.token != "":
		return usage(cmd, fmt.Errorf("a token is for joining an existing cluster: "+
			"name one of its members, like `gatesync up 10.0.0.1 --token …`%s",
			f.forNewCluster()))
	case !first:
		return usage(cmd, errors.New("--token is missing: `gatesync token` on a member prints one"))
	}
	if f.witness || f.observer || f.adopt {
		return usage(cmd, errors.New("--witness, --observer and --adopt are for a node that joins: name a member, like `gatesync up 10.0.0.1`"))
	}
	made, err := a.init(cmd, &f.nodeFlags)
	if err == nil {
		a.printCreated(made)
		fmt.Fprintf(a.Stdout, "for the next node: gatesync token%s\n\n", a.dataDirFlag())
	}
	return err
}

func (f *upFlags) forNewCluster() string {
	if f.tokenFile == "" {
		return ""
	}
	return ". For a new cluster, remove " + f.tokenFile + " first"
}

// dataDirFlag returns the flag for commands about this node, if they need one.
func (a *app) dataDirFlag() string {
	if a.dataDir == defaultDataDir {
		return ""
	}
	return " --data-dir " + text.Quote(a.dataDir)
}

// self returns the name and the addresses of this node, as a list of members may have them.
func (a *app) self(cmd *cobra.Command, f *upFlags) (name string, addresses []string) {
	cfg := config.Config{Name: f.name, Listen: f.listen, Advertise: f.advertise}
	a.fromEnvironment(cmd, &cfg)
	name = cmp.Or(cfg.Name, hostName())
	host, port, err := net.SplitHostPort(cfg.Address())
	if ip := net.ParseIP(host); err != nil || host != "" && (ip == nil || !ip.IsUnspecified()) {
		return name, []string{cfg.Address()}
	}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return name, nil // the name can still be in the list
	}
	for _, a := range all {
		if ip, ok := a.(*net.IPNet); ok {
			addresses = append(addresses, net.JoinHostPort(ip.IP.String(), port))
		}
	}
	return name, addresses
}

// others returns the members without this node, and how the list names this node. first is set if
// this node is the one that creates the cluster: it is the first in a list, or no member is named.
func (f *upFlags) others(name string, addresses []string) (others []string, own string, first bool) {
	if len(f.members) < 2 { // one alone is another node, even on this machine
		return f.members, "", len(f.members) == 0
	}
	for i, m := range f.members {
		full, err := config.MemberAddress(m)
		mine := err == nil && slices.Contains(addresses, full) || name != "" && strings.HasPrefix(m+".", name+".") || strings.HasPrefix(m, name+":")
		if !mine {
			others = append(others, m)
			continue
		}
		own, first = full, first || i == 0
	}
	return others, own, first
}

// joinAny joins through the first member that admits this node.
func (a *app) joinAny(cmd *cobra.Command, f *upFlags, members []string) error {
	var errs []error
	for _, m := range members {
		made, err := a.join(cmd, &f.joinFlags, m)
		if err == nil {
			a.printJoined(made)
			fmt.Fprintln(a.Stdout)
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// readToken reads the token of a file. With await set it waits for a file that does not
// exist yet.
func (a *app) readToken(cmd *cobra.Command, file string, await bool) (string, error) {
	for said := false; ; {
		b, err := os.ReadFile(file)
		token := strings.TrimSpace(string(b))
		switch {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return "", fmt.Errorf("--token-file: %w", err)
		case token != "" || !await:
			return token, nil
		case !said:
			said = true
			fmt.Fprintf(a.Stderr, "waiting for a join token in %s; the first node writes it, or `gatesync token` on a member prints one\n", file)
		}
		if err := wait.For(cmd.Context(), time.Second); err != nil {
			return "", err
		}
	}
}
