package integration

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
	"github.com/gatesync/gatesync/internal/testbed/program"
)

// gatesync is the path of the binary under test. It is set once, by TestMain.
var gatesync string

// TestMain builds the binary and runs the tests. With confirmSocket in its
// environment it is the helper program of replay_test.go instead.
func TestMain(m *testing.M) {
	if sock := os.Getenv(confirmSocket); sock != "" {
		os.Exit(confirm(sock, os.Args[1:]))
	}
	os.Exit(program.Run(func(path string) int {
		gatesync = path
		return m.Run()
	}))
}

// size returns full if GATESYNC_LONG is set, else short. The short sizes let all
// scenarios end within minutes on two slow cores.
func size[T any](short, full T) T {
	if os.Getenv("GATESYNC_LONG") != "" {
		return full
	}
	return short
}

// eventually calls ask until it returns nil. After the limit it fails the test with
// the last error of ask. It returns how long it took.
func eventually(t testing.TB, limit time.Duration, what string, ask func() error) time.Duration {
	t.Helper()
	return poller().Eventually(t, patient(limit), what, ask)
}

// patience is the shortest limit of a wait. A shared disk once needed 22 s for a
// flush, and a write needs several. Only tasks that take long by themselves have
// longer limits.
const patience = 5 * time.Minute

// patient extends a limit to patience, so that it only ends what hangs. A limit of
// at most five seconds stays, because its condition should be true already.
func patient(limit time.Duration) time.Duration {
	if limit > 5*time.Second {
		return max(limit, patience)
	}
	return limit
}

// poll calls ask at growing intervals until it returns nil or the limit has passed.
func poll(ctx context.Context, limit time.Duration, ask func() error) error {
	return poller().Poll(ctx, patient(limit), ask)
}

func poller() daemontest.Poller { return daemontest.Poller{MaxInterval: 250 * time.Millisecond} }

// sleep pauses a simulated gateway between two steps. Tests never wait for gatesync
// with it.
func sleep(ctx context.Context, d time.Duration) error { return await.For(ctx, d) }
