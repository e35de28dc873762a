package cli

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/host/account"
	"github.com/gatesync/gatesync/node"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// withLocal calls fn with the running daemon of the data directory.
func (a *app) withLocal(ctx context.Context, fn func(pb.LocalClient) error) error {
	return a.withDaemon(ctx, func(conn grpc.ClientConnInterface) error { return fn(pb.NewLocalClient(conn)) })
}

// withDaemon calls fn with a connection to the running daemon of the data directory.
func (a *app) withDaemon(ctx context.Context, fn func(grpc.ClientConnInterface) error) error {
	conn, err := local.Dial(ctx, a.dataDir)
	if err != nil {
		if none := config.Missing(a.dataDir); none != nil {
			return a.noNode(none)
		}
		return err
	}
	defer conn.Close()
	return fn(remote.ClaimSudo(conn, a.person()))
}

// daemonCalls connects to the running daemon for each call, and returns the errors of withDaemon.
type daemonCalls struct{ app *app }

func (d daemonCalls) Invoke(ctx context.Context, method string, req, res any, opts ...grpc.CallOption) error {
	return d.app.withDaemon(ctx, func(conn grpc.ClientConnInterface) error { return conn.Invoke(ctx, method, req, res, opts...) })
}

func (daemonCalls) NewStream(_ context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, fmt.Errorf("%s needs a lasting connection: %w", method, errors.ErrUnsupported)
}

// ask returns a client for single calls to the running daemon. Streams and long series of calls use withLocal.
func (a *app) ask() pb.LocalClient { return pb.NewLocalClient(daemonCalls{a}) }

// readOwnNode is readNode for a command that needs no other member.
func (a *app) readOwnNode(ctx context.Context, fn nodeFunc) error {
	return a.readNode(ctx, node.ClusterUnneeded, fn)
}

// actor returns the user of this command, for a node that runs in this process.
func (a *app) actor() remote.Actor {
	name := fmt.Sprint("uid ", os.Geteuid())
	if u, err := account.Current(); err == nil {
		name = u.Username
	}
	return remote.Actor{User: remote.Sudo(name, a.person()), Via: remote.ViaCommand}
}

// noNode explains the error about a data directory without a node, if it belongs to a
// target.
func (a *app) noNode(err error) error {
	if target.IsTarget(a.dataDir) {
		return fmt.Errorf("%s is the data directory of a target (gatesync receive), not of a node: "+
			"`gatesync conflicts%s` lists the files that pushes have replaced. "+
			"A target has no history, and the push itself reports what it holds", a.dataDir, a.pastedDataDir())
	}
	return err
}

// client wraps a connection to the daemon. Its notices go to standard error.
func (a *app) client(conn pb.LocalClient) client.Client {
	c := client.Client{LocalClient: conn, InShell: true, Notice: func(message string) { fmt.Fprintln(a.Stderr, message) }}
	if !a.noDaemon {
		c.OnMember = func(ctx context.Context, name string, fn func(pb.LocalClient) error) error {
			return a.withDaemon(ctx, func(daemon grpc.ClientConnInterface) error { return fn(remote.Node(daemon, name)) })
		}
	}
	if !a.json {
		c.Syncing = a.syncProgress()
		c.Waiting = func(what string) { a.printProgress("still waiting for " + what) }
	}
	return c
}

// commandFunc is the work of a command, with its arguments.
type commandFunc func(context.Context, pb.LocalClient, []string) error

// runOn makes the RunE of a command that only talks to a node. reach is runningNode or readCurrentNode.
func runOn(reach func(context.Context, nodeFunc) error, run commandFunc) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return reach(cmd.Context(), func(ctx context.Context, c pb.LocalClient) error { return run(ctx, c, args) })
	}
}

// daemonStatus returns the status of the running daemon.
func (a *app) daemonStatus(ctx context.Context) (status.Status, error) {
	return client.Status(ctx, a.ask())
}

// notRunning reports whether err says that no daemon runs.
func notRunning(err error) bool { return errors.As(err, new(*local.NotRunningError)) }
