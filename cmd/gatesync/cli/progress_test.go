package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// terminal returns a terminal, and what was written to it once it is closed.
func terminal(t *testing.T) (tty *os.File, text func() string) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		tty, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err == nil {
		err = unix.IoctlSetWinsize(int(tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 160})
	}
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	var reading sync.WaitGroup
	reading.Go(func() { _, _ = io.Copy(&out, master) }) // ends with an error when the terminal is closed
	return tty, func() string {
		_ = tty.Close()
		reading.Wait()
		_ = master.Close()
		return out.String()
	}
}

// A bar that never reached its total does not keep the command from ending.
func TestProgressOnATerminalEnds(t *testing.T) {
	tty, text := terminal(t)
	p := newProgress(tty, "resync", false)
	p.show(&pb.Progress{Tree: "server", Done: 3, Total: 10})
	p.show(&pb.Progress{Tree: "server", Done: 4, Total: 12})
	requireReturns(t, p.end)
	if got := text(); !strings.Contains(got, "server") {
		t.Errorf("%q", got)
	}

	tty, text = terminal(t)
	q := (&app{Program: Program{Stderr: tty}}).newProgress("push")
	for _, phase := range []string{"look", "send", "apply"} {
		q.showPush(target.Progress{Tree: "tenants", Phase: phase, Done: 1, Total: 5, Bytes: 1 << 20, Of: 5 << 20, Wire: 1000})
	}
	requireReturns(t, func() { q.end() })
	if got := text(); !strings.Contains(got, "send content (tenants)") {
		t.Errorf("%q", got)
	}
}

func requireReturns(t *testing.T, fn func()) {
	t.Helper()
	done := make(chan struct{})
	go func() { defer close(done); fn() }()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("it does not end")
	}
}

// Without a terminal, a line every few seconds has the speed and the remaining time.
func TestProgressInLines(t *testing.T) {
	for asJSON, want := range map[bool]string{
		false: "verify (server): 300 B of 1000 B, 100 B/s, 7 s left\n",
		true:  `"done":{"items":3,"bytes":300},"total":{"items":10,"bytes":1000},"items_per_second":1,"bytes_per_second":100,"seconds_left":7}` + "\n",
	} {
		var out strings.Builder
		now := time.Unix(1000, 0)
		p := newProgress(&out, "verify", asJSON)
		p.now = func() time.Time { return now }
		for i := range uint64(6) {
			p.show(&pb.Progress{Tree: "server", Done: i, Total: 10, BytesDone: 100 * i, BytesTotal: 1000})
			now = now.Add(time.Second)
		}
		p.end()
		if got := out.String(); strings.Count(got, "\n") != 1 || !strings.HasSuffix(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// A push has the same lines, one kind of work after the other.
func TestPushProgressInLines(t *testing.T) {
	for asJSON, want := range map[bool]string{
		false: "send content (server): 300 B of 1000 B, 100 B/s, 7 s left, 50 B on the wire\n",
		true:  `{"what":"send content","tree":"server","since":"2026-01-01T00:00:00Z","done":{"items":3,"bytes":300},"total":{"items":10,"bytes":1000},"items_per_second":1,"bytes_per_second":100,"seconds_left":7,"wire_sent":50}` + "\n",
	} {
		var out strings.Builder
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		p := (&app{Program: Program{Stderr: &out}, json: asJSON}).newProgress("push")
		p.now = func() time.Time { return now }
		p.showPush(target.Progress{Tree: "server", Phase: "look", Done: 1000})
		for i := range int64(5) {
			p.showPush(target.Progress{Tree: "server", Phase: "send", Done: i, Total: 10, Bytes: 100 * i, Of: 1000, Wire: 50})
			now = now.Add(time.Second)
		}
		p.end()
		if got := out.String(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestTheLineOfASyncDoesNotWrap(t *testing.T) {
	tty, text := terminal(t)
	show := (&app{Program: Program{Stderr: tty}}).syncProgress()
	show(status.MemberStatus{Name: "gw2", Alive: true, Work: []work.Status{{What: content.Fetching}}})
	if got := text(); !strings.Contains(got, "\x1b[?7lgw2: fetch") || !strings.HasSuffix(got, "\x1b[?7h\r") {
		t.Errorf("%q", got)
	}
}

func TestAWaitRepeatsNoLineUntilItChanges(t *testing.T) {
	var out strings.Builder
	c := (&app{Program: Program{Stderr: &out}}).client(nil)
	for _, what := range []string{"gw2", "gw2", "gw3", "gw3", "gw2"} {
		c.Waiting(what)
	}
	c.Syncing(fetching(1))
	c.Syncing(fetching(2))

	want := "still waiting for gw2\nstill waiting for gw3\nstill waiting for gw2\ngw2: fetch content: 10 B of 90 B\n"
	if got := out.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheLineOfASyncIsDrawnOnce(t *testing.T) {
	tty, text := terminal(t)
	show := (&app{Program: Program{Stderr: tty}}).syncProgress()
	show(fetching(1))
	show(fetching(2))
	if got := text(); strings.Count(got, "gw2: fetch") != 1 {
		t.Errorf("%q", got)
	}
}

// fetching returns a member whose line of progress is the same for any number of items.
func fetching(items uint64) status.MemberStatus {
	job := work.Status{What: content.Fetching, Done: work.Amount{Items: items, Bytes: 10}, Total: work.Amount{Bytes: 90}}
	return status.MemberStatus{Name: "gw2", Alive: true, Work: []work.Status{job}}
}
