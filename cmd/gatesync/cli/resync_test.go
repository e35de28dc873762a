package cli

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/internal/platform"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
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
