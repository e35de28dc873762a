package systemd

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

const (
	// maxNotifyInterval is the longest time between two messages.
	maxNotifyInterval = 5 * time.Second
	// startExtension is how much more time each message asks for while the daemon starts.
	startExtension = time.Minute
	sendTimeout    = time.Second
)

// Unsetenv removes systemd's variables from the process, so that hooks do not speak for the daemon.
func Unsetenv() {
	for _, name := range []string{"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"} {
		_ = os.Unsetenv(name) // it fails only for an invalid name
	}
}

// Notifier tells systemd the state of the daemon (sd_notify(3)). It is safe for concurrent use.
type Notifier struct {
	socket   string
	interval time.Duration

	mu    sync.Mutex
	stuck func() []string // nil until the daemon is ready
}

// NewNotifier returns the Notifier that the environment asks for, or nil.
func NewNotifier(environ []string) *Notifier {
	n := &Notifier{interval: maxNotifyInterval}
	for _, variable := range environ {
		switch name, value, _ := strings.Cut(variable, "="); name {
		case "NOTIFY_SOCKET":
			n.socket = value
		case "WATCHDOG_USEC":
			if usec, err := strconv.ParseInt(value, 10, 64); err == nil && usec > 0 && usec/4 < n.interval.Microseconds() {
				n.interval = time.Duration(usec) * time.Microsecond / 4
			}
		}
	}
	if n.socket == "" {
		return nil
	}
	return n
}

// Run extends the time for the start until Ready is called, and feeds the watchdog from then on.
// When ctx ends it announces the stop.
func (n *Notifier) Run(ctx context.Context) {
	n.report("")
	for await.For(ctx, n.interval) == nil {
		n.report("")
	}
	n.send("STOPPING=1\nSTATUS=stopping")
}

// Ready announces that the daemon answers. The watchdog is fed only while stuck returns nothing.
func (n *Notifier) Ready(stuck func() []string) {
	n.mu.Lock()
	n.stuck = stuck
	n.mu.Unlock()
	n.report("READY=1\n")
}

// report sends the present state after prefix.
func (n *Notifier) report(prefix string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stuck == nil {
		n.send(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d\nSTATUS=starting", startExtension.Microseconds()))
	} else if stuck := n.stuck(); len(stuck) > 0 {
		n.send(prefix + "STATUS=" + strings.ReplaceAll(strings.Join(stuck, "; "), "\n", " "))
	} else {
		n.send(prefix + "WATCHDOG=1\nSTATUS=running; `gatesync status` shows the cluster")
	}
}

// send ignores failures, because systemd notices a missing message by its own timeouts.
func (n *Notifier) send(message string) {
	conn, err := net.Dial("unixgram", n.socket)
	if err != nil {
		return
	}
	_ = conn.SetWriteDeadline(time.Now().Add(sendTimeout))
	_, _ = conn.Write([]byte(message))
	_ = conn.Close()
}
