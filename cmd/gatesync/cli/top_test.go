package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/mattn/go-runewidth"
	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/doctor"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/web/overview"
)

func exampleOverview() *overview.Overview {
	now := time.Unix(1_800_000_000, 0)
	seen := now.Add(-11 * time.Minute)
	o := &overview.Overview{
		At: now,
		Status: status.Status{
			Node: status.NodeStatus{ID: "n-1", Name: "gw1"}, Leader: "n-2", Quorum: true, CaughtUp: true, Revision: 1204,
			Members: []status.MemberStatus{
				{ID: "n-1", Name: "gw1", Alive: true, Applied: 1204}, {ID: "n-2", Name: "gw2", Alive: true, Applied: 1204},
				{ID: "n-3", Name: "gw3", Alive: true, Applied: 1180}, {ID: "n-4", Name: "gw4", LastSeen: &seen},
			},
			Trees:    []status.TreeStatus{{Name: "server", Path: "/opt/gateway/conf", Files: 2314, Bytes: 61 << 20, Applied: 1204, Held: 32}},
			LastHour: &status.LastHour{StepSeconds: 30},
		},
		Waiting: []overview.Waiting{{Tree: "server", What: "held", Why: "32 files were deleted within a minute", Count: 32, Paths: []string{"api/a\x1b[2J.xml", "api/b.xml"},
			Ways: []overview.Way{{Command: "gatesync restore --tree server", Does: "puts the cluster's files back here"}}}},
		Remarks: []overview.Remark{{Severity: doctor.Warning, Subject: "tree server", Text: "a remark of the caller"}},
		Latest: []overview.Revision{
			{Number: 1204, Time: now.Add(-3 * time.Minute), Node: "gw2", Changed: 1, Paths: []overview.Path{{Sign: "~", Name: "api/orders.xml"}}},
			{Number: 999, Time: now.Add(-3 * time.Hour), Node: "gw1", Message: "new limits", Added: 2, Deleted: 1},
		},
	}
	for i := range 60 {
		o.Status.LastHour.Steps = append(o.Status.LastHour.Steps, status.HourStep{ReceivedBytes: uint64(i % 20 * 1e5), LagSeconds: float64(i / 50)})
	}
	o.Verdict = overview.Judge(o.Status, o.Remarks, o.At)
	return o
}

func TestTopView(t *testing.T) {
	var b strings.Builder
	for _, l := range drawTop(exampleOverview(), 80) {
		fmt.Fprintln(&b, l.paint(false))
	}
	golden(t, "top.txt", b.String())
}

// No name reaches the terminal as a command, and no line is wider than the terminal.
func TestTopLinesAreSafe(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := exampleOverview()
		text := rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) }).Draw(t, "text")
		o.Waiting[0].Why, o.Waiting[0].Paths[0], o.Latest[0].Message, o.Status.Members[3].Name, o.Remarks[0].Text = text, text, text, text, text
		width := rapid.IntRange(20, 200).Draw(t, "width")
		for _, l := range drawTop(o, width) {
			l = l.cut(width)
			got := l.paint(false)
			if strings.ContainsFunc(got, func(r rune) bool { return !unicode.IsPrint(r) }) || runewidth.StringWidth(got) > width {
				t.Fatalf("%q in %d columns", got, width)
			}
		}
	})
}

// pseudoTerminal returns both ends of a terminal.
func pseudoTerminal(t *testing.T) (master, terminal *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("needs pseudo-terminals: %v", err)
	}
	t.Cleanup(func() { _ = master.Close() })
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = terminal.Close() })
	return master, terminal
}

// The key q ends top, even if no daemon runs, and restores the terminal.
func TestTopEndsWithQ(t *testing.T) {
	master, terminal := pseudoTerminal(t)
	before, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "gatesync.yaml"), []byte("name: gw1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ended := make(chan int, 1)
	go func() {
		ended <- Program{Stdin: terminal, Stdout: terminal, Stderr: os.Stderr}.Run(context.Background(), []string{"top", "--data-dir", dir})
	}()
	shown := ""
	for buf := make([]byte, 4096); !strings.Contains(shown, "daemon"); {
		n, err := master.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		shown += string(buf[:n])
	}
	if _, err := master.WriteString("q"); err != nil {
		t.Fatal(err)
	}
	if code := <-ended; code != 0 {
		t.Errorf("exit code %d", code)
	}
	after, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
	if err != nil || *after != *before {
		t.Errorf("%+v, want %+v (%v)", after, before, err)
	}
}
