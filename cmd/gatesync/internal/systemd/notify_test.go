package systemd

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestNotifierFollowsTheDaemon(t *testing.T) {
	if NewNotifier([]string{"WATCHDOG_USEC=1000"}) != nil {
		t.Error("there is a notifier without a socket")
	}
	socket := filepath.Join(t.TempDir(), "s")
	conn, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	// await reads until a message contains want. That message must not contain without.
	await := func(want, without string) {
		t.Helper()
		for buf := make([]byte, 1024); ; {
			n, _, err := conn.ReadFrom(buf)
			if err != nil {
				t.Fatalf("waiting for %s: %v", want, err)
			}
			if message := string(buf[:n]); strings.Contains(message, want) {
				if strings.Contains(message, without) {
					t.Errorf("%q contains %s", message, without)
				}
				return
			}
		}
	}
	n := NewNotifier([]string{"NOTIFY_SOCKET=" + socket, "WATCHDOG_USEC=80000"})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	defer running.Wait()
	defer stop()
	await("EXTEND_TIMEOUT_USEC=60000000", "READY")
	await("EXTEND_TIMEOUT_USEC=60000000", "READY")

	var stuck atomic.Bool
	n.Ready(func() []string {
		if stuck.Load() {
			return []string{"members is stuck"}
		}
		return nil
	})
	await("READY=1\n", "EXTEND")
	await("WATCHDOG=1\n", "READY")
	stuck.Store(true)
	await("STATUS=members is stuck", "WATCHDOG")
	stuck.Store(false)
	await("WATCHDOG=1\n", "stuck")
	stop()
	await("STOPPING=1\n", "WATCHDOG")
}

func TestCheckBootedSaysWhatToDo(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	err := CheckBooted()
	if err == nil || !strings.Contains(err.Error(), "no systemctl") || !strings.Contains(err.Error(), "without --service") {
		t.Errorf("got %v", err)
	}
}
