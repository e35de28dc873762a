package nfs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// gatewayUser is the user and the group of the gateways on an export with root_squash.
const gatewayUser = 1000

// asGatewayUser returns the command that runs another one as gatewayUser.
func asGatewayUser(words ...string) []string {
	id := strconv.Itoa(gatewayUser)
	return append([]string{"setpriv", "--reuid", id, "--regid", id, "--clear-groups"}, words...)
}

// withinAsGateway is like within, and accesses files as gatewayUser.
func withinAsGateway(limit time.Duration, op func() error) error {
	return within(limit, func() error {
		runtime.LockOSThread() // stays locked, so that the thread ends with the goroutine
		if err := errors.Join(unix.Setfsgid(gatewayUser), unix.Setfsuid(gatewayUser)); err != nil {
			return err
		}
		return op()
	})
}

const (
	// deployerDir makes the test program a deployer. Its value is the directory that it polls.
	deployerDir = "GATESYNC_NFS_DEPLOYER"
	// deployerInterval is shorter than WSO2's 15 s, so that the tests measure the switch and not the poll.
	deployerInterval = 2 * time.Second
)

// poll is what a deployer has read in one pass.
type poll struct {
	Began time.Time
	Files snapshot
}

// deploy is the program of a gateway. Like WSO2's deployer, it reads the whole directory by its path
// again and again in one thread, so a call that hangs stops all later polls. It reports each
// complete pass in the directory state, and returns only after an error there.
func deploy(dir, state string) error {
	target, err := os.Readlink(dir)
	if err != nil {
		return err
	}
	if err := errors.Join(write(state, "pid", strconv.Itoa(os.Getpid())), write(state, "target", target)); err != nil {
		return err
	}
	for ; ; time.Sleep(deployerInterval) {
		p := poll{Began: time.Now()}
		if p.Files, err = readTree(dir); err != nil {
			continue
		}
		text, err := json.Marshal(p)
		if err != nil {
			return err
		}
		if err := write(state, "poll.new", string(text)); err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(state, "poll.new"), filepath.Join(state, "poll")); err != nil {
			return err
		}
	}
}

// deployer runs deploy on a host, and starts it again when its hook has killed it.
type deployer struct {
	link  string
	state string

	mu     sync.Mutex
	starts int
}

// startDeployer starts a deployer that ends with the test.
func (h *host) startDeployer(link, state string) *deployer {
	d := &deployer{link: link, state: state}
	ctx, cancel := context.WithCancel(context.Background())
	var ended sync.WaitGroup
	t := h.b.t
	ended.Go(func() {
		for ctx.Err() == nil {
			if err := d.run(ctx, h); err != nil {
				t.Errorf("the deployer of %s: %v", h.name, err)
				return
			}
		}
	})
	t.Cleanup(func() { cancel(); ended.Wait() })
	return d
}

// run runs the process until the hook has killed it. Like systemd, it does not depend on the exit,
// because a process that closes a file on a hung mount can remain until the server is back.
func (d *deployer) run(ctx context.Context, h *host) error {
	cmd := h.command(asGatewayUser("/programs/nfs.test", d.state)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), deployerDir+"="+d.link), os.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
	d.mu.Lock()
	d.starts++
	d.mu.Unlock()
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for os.Remove(filepath.Join(d.state, "killed")) != nil && ctx.Err() == nil {
		select {
		case err := <-exited:
			if cmd.ProcessState.Exited() {
				return fmt.Errorf("it has ended by itself: %w", err)
			}
		case <-time.After(250 * time.Millisecond):
		}
	}
	return nil
}

// restarts returns how often the deployer was started again.
func (d *deployer) restarts() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.starts - 1
}

// restartScript returns the apply hook of a deployer. It restarts the
// gateway only if the link has changed since the gateway's start.
func restartScript(link, state string) string {
	return fmt.Sprintf(`cd %s; [ ! -e target ] || [ "$(readlink %s)" = "$(<target)" ] || { kill -9 "$(<pid)"; rm target; : >killed; }`,
		state, link)
}

// lastPoll returns the deployer's last complete pass.
func (d *deployer) lastPoll() (p poll, err error) {
	text, err := os.ReadFile(filepath.Join(d.state, "poll"))
	if err != nil {
		return p, err
	}
	return p, json.Unmarshal(text, &p)
}

// has returns an error unless a pass that began after a moment has found all of these files.
func (d *deployer) has(files snapshot, after time.Time) error {
	p, err := d.lastPoll()
	if err != nil {
		return err
	}
	if !p.Began.After(after) {
		return fmt.Errorf("the deployer of %s has not read its directory for %v, after %d restarts",
			d.link, time.Since(p.Began).Round(time.Second), d.restarts())
	}
	for path, want := range files {
		if p.Files[path] != want {
			return fmt.Errorf("the deployer of %s has read %s as %q, want %q", d.link, path, p.Files[path], want)
		}
	}
	return nil
}
