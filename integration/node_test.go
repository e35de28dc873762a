package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// node is a gateway with its data directory, its tree and its daemon. Only ask and
// status may be called from other goroutines than the one of the test.
type node struct {
	t    testing.TB
	name string
	data string // data directory
	tree string // root of the tree `server`; "" for a witness
	opts string // what follows that in --tree, such as ",preset=wso2"
	addr string // address for other nodes
	http string
	bin  string   // another version of the program, or "" for the one under test
	vars []string // additional environment variables
	args []string // additional flags of the daemon

	enter []string // command that runs the binary on another host; empty for this host

	daemon *daemontest.Process // nil while no daemon runs
}

// answer is the output and the exit code of a command.
type answer struct {
	stdout, stderr string
	code           int
}

// driver returns the shared driver for the node as it is now.
func (n *node) driver() daemontest.Node {
	return daemontest.Node{T: n.t, Name: n.name, DataDir: n.data, LogFile: n.logFile(), Command: n.command}
}

// ask runs a command of the program with this node's data directory.
func (n *node) ask(verb string, args ...string) answer {
	stdout, stderr, code := n.driver().Ask(verb, args...)
	return answer{stdout, stderr, code}
}

// runCommand runs a command to its end.
func runCommand(cmd *exec.Cmd) (a answer) {
	a.stdout, a.stderr, a.code = daemontest.Run(cmd)
	return a
}

// must runs a command like ask, and fails the test if the command fails.
func (n *node) must(verb string, args ...string) string {
	n.t.Helper()
	return n.driver().Must(verb, args...)
}

// mustWithLeader is like must, for `status`, `verify` and `doctor`, which rightly fail during an election.
// A busy machine can cause an election at any time, so it repeats a command that says so.
func (n *node) mustWithLeader(verb string, args ...string) string {
	n.t.Helper()
	var a answer
	eventually(n.t, patience, n.name+" has a leader during "+verb, func() error {
		a = n.ask(verb, args...)
		if a.code == 5 || a.code == 1 && strings.Contains(a.stdout, "no leader") {
			return errors.New(a.stdout + a.stderr)
		}
		return nil
	})
	if a.code != 0 {
		n.t.Fatalf("%s: gatesync %s: exit code %d\n%s%s", n.name, verb, a.code, a.stdout, a.stderr)
	}
	return a.stdout
}

// waits runs `gatesync wait` with a limit that suits a busy machine.
func (n *node) waits() {
	n.t.Helper()
	n.must("wait", "--timeout", patience.String())
}

// command prepares a process of the program on the node's host.
func (n *node) command(args ...string) *exec.Cmd {
	line := append(append(slices.Clone(n.enter), n.program()), args...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = n.env()
	return cmd
}

func (n *node) program() string {
	if n.bin != "" {
		return n.bin
	}
	return gatesync
}

func (n *node) env() []string {
	return append(append(os.Environ(), "GATESYNC_HTTP="+n.http), n.vars...)
}

// start starts the daemon and waits until it answers.
func (n *node) start() {
	n.t.Helper()
	n.launch()
	n.answers()
}

// launch starts the daemon.
func (n *node) launch() {
	n.t.Helper()
	n.daemon = n.driver().Launch(n.daemon, n.args...)
}

// answers waits until the launched daemon answers.
func (n *node) answers() {
	n.t.Helper()
	n.driver().Await(n.daemon, poller(), patience, func() error {
		_, err := n.status()
		return err
	})
}

// kill ends the daemon with SIGKILL. Unlike after a power cut, the kernel still
// writes its cache to the disk.
func (n *node) kill() {
	n.t.Helper()
	n.driver().Kill(n.daemon)
	n.daemon = nil
}

// term ends the daemon with SIGTERM and returns how long it took. The daemon must
// end within five seconds and with exit code 0.
func (n *node) term() time.Duration {
	n.t.Helper()
	if n.daemon == nil {
		n.t.Fatalf("%s does not run", n.name)
	}
	slowest := flushing(filepath.Dir(n.data), n.daemon.Exited())
	took, code := n.driver().Term(n.daemon, patience)
	state := n.daemon.State()
	n.daemon = nil
	// Each part of the daemon has a second to end, and five more for a flush.
	if flush := <-slowest; flush > 700*time.Millisecond && code == 1 {
		n.t.Logf("%s had to leave something behind when it ended: the machine stood still for up to %v", n.name, flush.Round(time.Millisecond))
	} else if code != 0 {
		n.t.Errorf("%s ended %v after SIGTERM: %v; want exit status 0", n.name, took.Round(time.Millisecond), state)
	}
	return took
}

// flushing flushes a file in dir again and again until done is closed. It then returns
// the longest delay of a flush or between two flushes, which is how slow the disk and
// the machine were for every process.
func flushing(dir string, done <-chan struct{}) <-chan time.Duration {
	told := make(chan time.Duration, 1)
	go func() {
		var slowest time.Duration
		defer func() { told <- slowest }()
		f, err := os.CreateTemp(dir, "flush")
		if err != nil {
			return
		}
		defer func() { _ = errors.Join(os.Remove(f.Name()), f.Close()) }()
		const pause = 50 * time.Millisecond
		for {
			start := time.Now()
			if _, err := f.WriteAt([]byte("x"), 0); errors.Join(err, f.Sync()) != nil {
				return
			}
			slowest = max(slowest, time.Since(start))
			select {
			case <-done:
				return
			case <-time.After(pause):
				slowest = max(slowest, time.Since(start)-pause)
			}
		}
	}()
	return told
}

// stop ends the daemon at the end of the test and checks that its port is free.
func (n *node) stop() {
	if n.daemon == nil {
		return
	}
	n.driver().Term(n.daemon, patience)
	n.daemon = nil
	if len(n.enter) > 0 {
		return // its port belongs to another host
	}
	l, err := net.Listen("tcp", n.addr)
	if err != nil {
		n.t.Errorf("%s left its port behind: %v", n.name, err)
		return
	}
	_ = l.Close()
}

// count is decoded from a number or from a list, which counts as its length.
type count int

func (c *count) UnmarshalJSON(b []byte) error {
	var list []json.RawMessage
	if json.Unmarshal(b, &list) == nil {
		*c = count(len(list))
		return nil
	}
	return json.Unmarshal(b, (*int)(c))
}

// status is the part of `status --json` that the design promises.
type status struct {
	Node struct {
		ID, Name, Role string
	}
	Leader   string
	Quorum   bool
	Ready    bool
	Unready  []string
	Revision uint64
	Members  []struct {
		ID, Name, Role, Address string
		Alive, Votes            bool
		Applied, Content        uint64
		Chosen                  string
	}
	Tolerance int
	Trees     []treeStatus
	Targets   []targetStatus
}

type targetStatus struct {
	Name, Address, Pusher, State, Error string
	Epoch, Revision                     uint64
	Held                                int
}

type treeStatus struct {
	Unsent                    count
	Name, Path, Storage       string
	Applied                   uint64
	RootDigest                string `json:"root_digest"`
	Files                     int
	Held, Conflicts, Rejected count
	Busy, Pending, Watched    int
	Overflows                 uint64
	Root                      string
	Notices                   []string
}

func (n *node) status() (status, error) {
	var s status
	a := n.ask("status", "--json")
	if a.stdout == "" {
		return s, fmt.Errorf("status of %s: exit code %d: %s", n.name, a.code, a.stderr)
	}
	if err := json.Unmarshal([]byte(a.stdout), &s); err != nil {
		return s, fmt.Errorf("status of %s: %w in %s", n.name, err, a.stdout)
	}
	if len(s.Trees) == 0 && n.tree != "" {
		return s, fmt.Errorf("status of %s names no tree: %s", n.name, a.stdout)
	}
	return s, nil
}

// held returns how many paths the guards of the node hold.
func (n *node) held() int {
	n.t.Helper()
	s, err := n.status()
	if err != nil {
		n.t.Fatal(err)
	}
	return int(s.Trees[0].Held)
}

// waitHeld waits until the node reports held paths.
func (n *node) waitHeld(limit time.Duration) {
	n.t.Helper()
	eventually(n.t, limit, n.name+" holds something back", func() error {
		if n.held() == 0 {
			return errors.New("status says held: 0")
		}
		return nil
	})
}

// conflicts returns the paths that lost a conflict on this node, by the id of the conflict.
func (n *node) conflicts() map[string]string {
	n.t.Helper()
	out := n.must("conflicts", "--json")
	var rows []struct{ ID, Path string }
	if err := json.Unmarshal([]byte(out), &rows); err != nil {
		n.t.Fatalf("conflicts of %s: %v in %.300s", n.name, err, out)
	}
	found := map[string]string{}
	for _, r := range rows {
		found[r.ID] = r.Path
	}
	return found
}

func (n *node) logFile() string { return filepath.Join(filepath.Dir(n.data), n.name+".log") }

// logTail returns the last lines of the daemon's log.
func (n *node) logTail(lines int) string { return daemontest.Tail(n.logFile(), lines) }
