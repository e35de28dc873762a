package nfs

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"

	"golang.org/x/sys/unix"
)

// watch requests the status of a node again and again through its socket, and records the
// longest time.
type watch struct {
	n    *node
	stop context.CancelFunc
	ends sync.WaitGroup

	mu      sync.Mutex
	asked   int
	late    int // answers over the limit
	slowest time.Duration
	failed  error
}

// statusWithin is the limit for an answer, also while a mount has a fault. One answer in
// twenty may take longer, because a guest on a busy machine sometimes pauses.
const statusWithin = 2 * time.Second

// watch starts a watch. Call end to check its result.
func (n *node) watch() *watch {
	ctx, cancel := context.WithCancel(context.Background())
	w := &watch{n: n, stop: cancel}
	w.ends.Go(func() { w.run(ctx) })
	n.host.b.t.Cleanup(func() { cancel(); w.ends.Wait() })
	return w
}

func (w *watch) run(ctx context.Context) {
	for await.For(ctx, 200*time.Millisecond) == nil {
		_, took, err := w.n.askStatus(ctx)
		if ctx.Err() != nil {
			return
		}
		w.mu.Lock()
		w.asked++
		w.slowest = max(w.slowest, took)
		if took > statusWithin {
			w.late++
		}
		if err != nil && w.failed == nil {
			w.failed = fmt.Errorf("status after %v: %w", took.Round(time.Millisecond), err)
		}
		w.mu.Unlock()
	}
}

// end stops the watch and checks that the answers came in time.
func (w *watch) end() {
	t := w.n.host.b.t
	t.Helper()
	w.stop()
	w.ends.Wait()
	switch {
	case w.failed != nil:
		t.Errorf("%s: %v", w.n.name, w.failed)
	case w.late > 1+w.asked/20:
		t.Errorf("%s's status took up to %v, and %d of %d answers more than %v", w.n.name, w.slowest.Round(time.Millisecond), w.late, w.asked, statusWithin)
	}
	t.Logf("%s: %d answers, the slowest took %v", w.n.name, w.asked, w.slowest.Round(time.Millisecond))
}

// goroutines returns the number of the daemon's goroutines from its metrics.
func (n *node) goroutines() int {
	t := n.host.b.t
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: n.host.dial}
	defer transport.CloseIdleConnections()
	res, err := (&http.Client{Transport: transport, Timeout: time.Minute}).Get("http://" + httpPort + "/metrics")
	if err != nil {
		t.Fatalf("%s: %v", n.name, err)
	}
	defer res.Body.Close()
	for lines := bufio.NewScanner(res.Body); lines.Scan(); {
		var count int
		if k, _ := fmt.Sscanf(lines.Text(), "go_goroutines %d", &count); k == 1 && strings.HasPrefix(lines.Text(), "go_goroutines ") {
			return count
		}
	}
	t.Fatalf("%s's metrics do not count its goroutines", n.name)
	return 0
}

// ready returns an error unless /readyz tells the load balancer to use the node's gateway.
func (n *node) ready() error {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: n.host.dial}
	defer transport.CloseIdleConnections()
	res, err := (&http.Client{Transport: transport, Timeout: time.Minute}).Get("http://" + httpPort + "/readyz")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if text, _ := io.ReadAll(res.Body); res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", res.Status, text)
	}
	return nil
}

// dial connects from the network of the host. It ends the thread that entered that network
// instead of reusing it.
func (h *host) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	type dialed struct {
		conn net.Conn
		err  error
	}
	done := make(chan dialed, 1)
	go func() {
		runtime.LockOSThread() // stays locked, so that the thread ends with the goroutine
		fd, err := unix.Open("/run/netns/"+h.name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err == nil {
			err = unix.Setns(fd, unix.CLONE_NEWNET)
			_ = unix.Close(fd)
		}
		if err != nil {
			done <- dialed{nil, err}
			return
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		done <- dialed{conn, err}
	}()
	d := <-done
	return d.conn, d.err
}
