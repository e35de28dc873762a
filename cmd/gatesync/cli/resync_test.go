package cli

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
	"github.com/gatesync/gatesync/node"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// stoppingDaemon is the real network, except that the first connection succeeds.
type stoppingDaemon struct {
	platform.Host
	found atomic.Bool
}

func (n *stoppingDaemon) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if n.found.Swap(true) {
		return n.Host.Dial(ctx, network, address)
	}
	conn, _ := net.Pipe()
	return conn, nil
}

func (*stoppingDaemon) Owns(a netip.Addr) bool { return a.IsLoopback() }

func TestResyncOutlastsADaemonThatStopsAtItsStart(t *testing.T) {
	t.Parallel()
	data := "--data-dir=" + t.TempDir() + "/data"
	if r := run(t, "init", data, "--name", "gw1", "--listen", daemontest.FreeAddr(t), "--tree", "t="+t.TempDir()); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	var out strings.Builder
	ctx := platform.With(t.Context(), platform.Host{Network: new(stoppingDaemon)})
	if code := (Program{Stdout: &out, Stderr: &out}).Run(ctx, []string{"resync", data}); code != 0 {
		t.Errorf("exit code %d: %s", code, &out)
	}
}

func TestARepeatableCommandAsksARestartedDaemonAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	socket, err := local.ListenOn(platform.Host{}, dir)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	pb.RegisterProgramServer(server, local.ProgramServer{})
	go func() { _ = server.Serve(socket) }() // it ends with Stop
	t.Cleanup(server.Stop)

	for repeatable, want := range map[bool]int{false: 1, true: 2} {
		calls := 0
		use := nodeUse{VisitOptions: node.VisitOptions{Repeatable: repeatable}}
		err := (&app{dataDir: dir}).withNode(t.Context(), use, func(context.Context, pb.LocalClient) error {
			if calls++; calls == 1 {
				return status.Error(codes.Unavailable, "the daemon stops")
			}
			return nil
		}, nil)
		if calls != want || (err == nil) != repeatable {
			t.Errorf("repeatable %t: %d calls, want %d: %v", repeatable, calls, want, err)
		}
	}
}
