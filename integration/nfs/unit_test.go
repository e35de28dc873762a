package nfs

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
)

// The guest has no systemd. This script and the type unit stand in for it, with the one service apim on each host.
const systemctl = `#!/bin/bash
cd "${0%/*}/$HOSTNAME"
case "$1 ${!#}" in
"show apim.service") printf 'LoadState=loaded\nActiveState=%s\nJob=%s\n' "$(<state)" "$([ -e job ] && echo 7)" ;;
st*" apim.service" | "kill apim.service") echo -n "$1" >job.new; mv job.new job ;;
*) exit 1 ;;
esac
`

// unit runs the gateway of a host as its jobs say. It never kills by itself, so a shutdown that hangs lasts.
type unit struct {
	host      *host
	home, dir string

	mu   sync.Mutex
	jobs []string
}

// installSystemctl puts the script first into PATH, and returns its directory.
func (b *bed) installSystemctl() string {
	dir := b.gatewayDir("systemd")
	b.check(os.WriteFile(dir+"/systemctl", []byte(systemctl), 0o755))
	b.t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return dir
}

// newUnit starts the gateway in home, which ends with the test.
func (h *host) newUnit(systemd, home string) *unit {
	u := &unit{host: h, home: home, dir: systemd + "/" + h.name}
	h.b.check(os.Mkdir(u.dir, 0o755))
	h.b.check(os.Chown(u.dir, gatewayUser, gatewayUser))
	h.b.check(u.setState("inactive"))
	u.order("start")

	t := h.b.t
	t.Cleanup(periodic.InBackground(context.Background(), func(ctx context.Context) {
		if err := u.run(ctx); err != nil {
			t.Errorf("the gateway of %s: %v", h.name, err)
		}
	}))
	return u
}

// order is systemctl for an operator.
func (u *unit) order(job string) {
	u.host.b.check(write(u.dir, "order", job))
	u.host.b.check(os.Rename(u.dir+"/order", u.dir+"/job"))
}

// history returns the jobs since the last call.
func (u *unit) history() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	jobs := strings.Join(u.jobs, " ")
	u.jobs = nil
	return jobs
}

func (u *unit) setState(state string) error {
	if err := write(u.dir, "state.new", state); err != nil {
		return err
	}
	return os.Rename(u.dir+"/state.new", u.dir+"/state")
}

func (u *unit) run(ctx context.Context) (err error) {
	var process *exec.Cmd
	exited := make(chan struct{}, 1)
	for err == nil && await.For(ctx, 500*time.Millisecond) == nil {
		if len(exited) > 0 {
			<-exited
			process = nil
			err = u.setState("inactive")
			continue
		}
		job, none := os.ReadFile(u.dir + "/job")
		if none != nil {
			continue
		}

		switch isStart := string(job) == "start"; {
		case isStart && process == nil:
			started := u.host.command(asGatewayUser("/programs/nfs.test", "java", "-Dcarbon.home="+u.home)...)
			started.Env, started.Stderr = append(os.Environ(), carbonHome+"="+u.home), os.Stderr
			if err := started.Start(); err != nil {
				return err
			}
			go func() {
				_ = started.Wait() // the unit is inactive after any end
				exited <- struct{}{}
			}()
			process = started
			err = u.setState("active")
		case !isStart && process != nil:
			err = u.setState("deactivating")
			_ = process.Process.Signal(map[string]syscall.Signal{"stop": syscall.SIGTERM, "kill": syscall.SIGKILL}[string(job)]) // it may have ended
		}

		u.mu.Lock()
		u.jobs = append(u.jobs, string(job))
		u.mu.Unlock()
		if err == nil {
			err = os.Remove(u.dir + "/job")
		}
	}
	if process != nil {
		_ = process.Process.Kill() // it may have ended
		<-exited
	}
	return err
}
