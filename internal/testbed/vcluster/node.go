package vcluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cmd/gatesync/cli"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

const (
	memberPort = "7946"
	httpPort   = "7947"
	// restartDelay and ExitUsage are those of the systemd unit, which restarts the daemon after any other failure.
	restartDelay = 2 * time.Second
	ExitUsage    = 2
	// Killed is the exit code of a command whose machine has lost its power.
	Killed = -1
)

// Node is a machine with gatesync.
type Node struct {
	Name    string
	Role    Role
	Machine *vhost.Machine
	Gateway *Gateway // nil on a witness

	c       *Cluster
	offDisk vhost.Image // the disk at a loss of power, until it is put back

	mu        sync.Mutex
	off       bool
	processes sync.WaitGroup
	service   *service // of the last start, or nil
}

// service restarts a daemon until its manager is killed.
type service struct {
	manager *vhost.Task
	ended   chan struct{}
}

// Result is how a command has ended.
type Result struct {
	Code   int
	Output string // both streams
}

// DataDir returns the node's data directory.
func (n *Node) DataDir() string { return filepath.Join(n.Machine.Dir, "data") }

func (n *Node) address(port string) string { return net.JoinHostPort(n.Machine.IP.String(), port) }

func (n *Node) program(output io.Writer) cli.Program {
	return cli.Program{
		Stdin: strings.NewReader(""), Stdout: output, Stderr: output, Version: "test",
		Environ: []string{"GATESYNC_DATA_DIR=" + n.DataDir(), "PATH=" + n.c.bin},
	}
}

// Run runs a command of gatesync.
func (n *Node) Run(args ...string) Result { return n.run(context.Background(), n.Name+" $", args) }

// Ask is Run without a trace in the timeline.
func (n *Node) Ask(args ...string) Result { return n.run(context.Background(), "", args) }

// run runs one process, which gets SIGTERM when term ends.
func (n *Node) run(term context.Context, source string, args []string) Result {
	task := n.Machine.NewTask()
	defer task.Kill()
	ctx, cancel := context.WithCancel(task.Context())
	defer cancel()
	defer context.AfterFunc(term, cancel)()
	if !n.Machine.Sleep(ctx, 0) || !n.enter() {
		return Result{Code: Killed}
	}
	defer n.processes.Done()
	out := &console{timeline: n.c.Timeline, source: source, alive: task.Context()}
	n.c.Timeline.Add(source, "gatesync "+strings.Join(args, " "))
	code := n.program(out).Run(ctx, args)
	if !n.Machine.Sleep(task.Context(), 0) {
		return Result{Killed, out.String()}
	}
	n.c.Timeline.Add(source, fmt.Sprintf("%s exits with %d", args[0], code))
	return Result{code, out.String()}
}

// enter counts a process that uses the disk. It returns false if the machine is off.
func (n *Node) enter() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.off {
		n.processes.Add(1)
	}
	return !n.off
}

// upCommand is the one command with which the machine always starts.
func (n *Node) upCommand() []string {
	args := []string{"up", n.c.list, "--secret-file", n.c.secret, "--listen", n.address(memberPort), "--http", n.address(httpPort)}
	if n.Role != Member {
		args = append(args, "--"+string(n.Role))
	}
	if n.Gateway != nil {
		for _, flag := range n.Gateway.flags {
			args = append(args, strings.ReplaceAll(flag, diskWord, n.Machine.Dir))
		}
	}
	return args
}

// StartDaemon starts the service unless it runs, and does not wait.
func (n *Node) StartDaemon() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.off || n.service != nil && n.service.manager.Context().Err() == nil {
		return
	}
	manager, ended := n.Machine.NewTask(), make(chan struct{})
	n.service = &service{manager, ended}
	go func() {
		defer close(ended)
		defer manager.Kill()
		for {
			code := n.run(manager.Context(), n.Name, n.upCommand()).Code
			if code == 0 || code == ExitUsage || await.For(manager.Context(), restartDelay) != nil {
				return
			}
		}
	}()
}

// StopDaemon stops the service cleanly, and waits.
func (n *Node) StopDaemon() {
	n.mu.Lock()
	s := n.service
	n.mu.Unlock()
	if s != nil {
		s.manager.Kill()
		<-s.ended
	}
}

// readyzTimeout is that of a load balancer.
const readyzTimeout = 3 * time.Second

// Readyz returns the answer of /readyz, or 0 if there is none. No cut affects it.
func (n *Node) Readyz() (status int, reasons string) {
	return n.Check("/readyz"+n.c.declaredQuery(), nil)
}

// Check is Readyz for any route and query, with some headers.
func (n *Node) Check(target string, header http.Header) (status int, reasons string) {
	if !n.Machine.Runs() {
		return 0, "the machine does not run"
	}
	task := n.Machine.NewTask()
	defer task.Kill()
	client := http.Client{Timeout: readyzTimeout, Transport: &http.Transport{DialContext: task.Dial, DisableKeepAlives: true}}
	req, err := http.NewRequest(http.MethodGet, "http://"+n.address(httpPort)+target, nil)
	if err != nil {
		return 0, err.Error()
	}
	maps.Copy(req.Header, header)

	res, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return 0, err.Error()
	}
	return res.StatusCode, strings.TrimSpace(string(body))
}

// DeclareBalancer makes each later Readyz say in its URL how long a balancer needs to drop a gateway, and to take it back.
func (c *Cluster) DeclareBalancer(out, in string) { c.declared.Store(new("?out=" + out + "&in=" + in)) }

func (c *Cluster) declaredQuery() string { return *cmp.Or(c.declared.Load(), new("")) }

// Ready reports whether /readyz answers 200.
func (n *Node) Ready() bool {
	status, _ := n.Readyz()
	return status == http.StatusOK
}
