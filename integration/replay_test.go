package integration

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// confirmSocket is an environment variable. With it, the test binary is the command that the replay
// runs after each step.
const confirmSocket = "GATESYNC_CONFIRM_SOCKET"

// replayScript returns the path of the script that applies the streams of real changes.
// It skips the test if GATESYNC_REALDATA is not set.
func replayScript(t *testing.T) string {
	t.Helper()
	dir := os.Getenv("GATESYNC_REALDATA")
	if dir == "" {
		t.Skip("needs recorded changes: set GATESYNC_REALDATA to the absolute path of the directory with replay.py")
	}
	script := filepath.Join(dir, "replay.py")
	if _, err := os.Stat(script); err != nil {
		t.Fatalf("GATESYNC_REALDATA: %v", err)
	}
	return script
}

// stream is a part of a stream of real changes, and how it is applied.
type stream struct {
	name, how string
	from, to  int // 0: to its end
	bite      string
}

// The changes of real gateway repositories are applied to the three nodes in turn. After each step,
// all three trees must have the digest in the stream.
func TestPromise_Order_ReplayOfRealChanges(t *testing.T) {
	t.Parallel()
	script := replayScript(t)
	for _, s := range []stream{
		{"nginx-h5bp", "atomic", 1, size(150, 0), "0"},
		{"nginx-h5bp", "slow", 1, size(40, 0), "0.01"},
		{"nginx-h5bp", "cp", size(225, 1), 0, "0"},
		{"envoy-examples", "atomic", 1, 0, "0"},
		{"envoy-examples", "slow", 1, 0, "0.005"},
	} {
		t.Run(s.name+"_"+s.how, func(t *testing.T) {
			t.Parallel()
			s.replay(t, script)
		})
	}
}

// The same with a large repository. Other tests do not run beside it, because each of their flushes
// would take seconds.
func TestPromise_Order_ReplayOfRealChanges_Large(t *testing.T) {
	script := replayScript(t)
	for _, s := range []stream{
		{"ei-artifacts", "atomic", 1, size(60, 0), "0"},
		{"ei-artifacts", "slow", size(205, 100), size(214, 0), "0.002"},
	} {
		t.Run(s.how, func(t *testing.T) { s.replay(t, script) })
	}
}

// cluster returns three nodes with the tree from before the first step. One node gets it, and the
// others receive it as usual.
//
// The script then writes that tree again on each node, through the same temporary names and without
// waiting in between. These are ignored. Otherwise one node could delete the name that the script
// uses on the next.
func (s stream) cluster(t *testing.T, script string) *cluster {
	if s.from == 1 {
		return newCluster(t, 3)
	}
	c := emptyCluster(t)
	c.place = func(n *node) { n.opts = ",ignore=.replay.*.tmp" }
	c.boot(3)
	out, err := exec.Command("python3", script, s.name, "--tree", fmt.Sprint(s.from-1), c.nodes[0].tree).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.waitEqual(time.Minute)
	return c
}

// replay applies the steps of a stream.
func (s stream) replay(t *testing.T, script string) {
	c := s.cluster(t, script)
	sock := filepath.Join(c.dir, "confirm.sock")
	l, err := net.Listen("unix", sock)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan struct{})
	var steps int
	var slowest time.Duration
	go func() {
		defer close(served)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			took, err := c.confirmStep(conn)
			steps, slowest = steps+1, max(slowest, took)
			if err != nil {
				_, _ = fmt.Fprintf(conn, "%v", err)
			}
			_ = conn.Close()
		}
	}()
	args := []string{script, s.name, "--how", s.how, "--bite", s.bite, "--from", fmt.Sprint(s.from), "--to", fmt.Sprint(s.to), "--confirm", os.Args[0]}
	for _, n := range c.nodes {
		args = append(args, "--dest", n.tree)
	}
	cmd := exec.Command("python3", args...)
	cmd.Env = append(os.Environ(), confirmSocket+"="+sock)
	start := time.Now()
	out, err := cmd.CombinedOutput()
	_ = l.Close()
	<-served
	if err != nil || steps == 0 {
		t.Fatalf("replay of %s stopped after %d steps: %v\n%s", s.name, steps, err, out[max(0, len(out)-3000):])
	}
	t.Logf("%d steps in %v, the slowest stood everywhere after %v", steps, time.Since(start).Round(time.Millisecond), slowest.Round(time.Millisecond))
	c.waitEqual(30 * time.Second)
	for _, n := range c.nodes {
		if left := n.conflicts(); len(left) > 0 {
			t.Errorf("%s has copies where steps came one after another: %v", n.name, left)
		}
		if s, err := n.status(); err != nil || s.Trees[0].Held != 0 {
			t.Errorf("%s holds something back: %+v, %v", n.name, s.Trees, err)
		}
	}
}

// confirmStep reads "N DIGEST" and waits until all trees have that digest.
func (c *cluster) confirmStep(conn net.Conn) (took time.Duration, err error) {
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return 0, err
	}
	step, want, _ := strings.Cut(strings.TrimSpace(line), " ")
	start := time.Now()
	err = poll(c.t.Context(), 60*time.Second, func() error {
		if time.Since(start) > 3*time.Second {
			c.approveDeletions(step)
		}
		var first snapshot
		for i, n := range c.nodes {
			s, err := c.reader.read(n.tree)
			if err != nil {
				return fmt.Errorf("%s: %w", n.name, err)
			}
			if i == 0 {
				first = s
			} else if err := first.Differs(s); err != nil {
				return fmt.Errorf("%s differs from %s: %w", n.name, c.nodes[0].name, err)
			}
			if got := streamDigest(s); got != want {
				return fmt.Errorf("%s has the digest %s, want %s", n.name, got, want)
			}
		}
		return nil
	})
	if err != nil {
		err = fmt.Errorf("step %s: %w", step, err)
	}
	return time.Since(start), err
}

// approveDeletions approves held deletions as an operator does. The guard may hold some,
// because the deletions of years happen within a minute.
func (c *cluster) approveDeletions(step string) {
	for _, n := range c.nodes {
		if out := n.ask("held").stdout; strings.Contains(out, "mass-delete") {
			c.t.Logf("step %s: approved on %s:\n%s", step, n.name, out)
			n.ask("approve")
		}
	}
}

// streamDigest returns the digest of a tree as the streams define it. It covers the path of
// each file, its executable bit for the owner, and the SHA-256 of its content.
func streamDigest(s snapshot) string {
	h := sha256.New()
	for _, p := range slices.Sorted(maps.Keys(s)) {
		what := s[p]
		if what[0] != '-' {
			continue
		}
		x := "0"
		if what[3] == 'x' {
			x = "1"
		}
		fmt.Fprintf(h, "%s\x00%s\x00%s\n", p, x, what[strings.LastIndexByte(what, ' ')+1:])
	}
	return hex.EncodeToString(h.Sum(nil))
}

// confirm is the helper program. It passes its arguments to the test and returns the exit code.
func confirm(sock string, args []string) int {
	conn, err := net.Dial("unix", sock)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer conn.Close()
	fmt.Fprintln(conn, strings.Join(args, " "))
	answer, err := io.ReadAll(conn)
	if err != nil || len(answer) > 0 {
		fmt.Fprintf(os.Stderr, "%s%v\n", answer, err)
		return 1
	}
	return 0
}
