package vcluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

const (
	nginxParseTime  = 30 * time.Millisecond
	nginxSwitchTime = 100 * time.Millisecond // from the signal to new workers
	nginxOverlap    = 100 * time.Millisecond // from then until the old ones end
	// Needs and the name of a file make a configuration invalid without that file.
	Needs = "needs="
)

// masterPID is that of nginx in a container. The set-up asks the kernel whether the process exists, and a replay needs a fixed number.
const masterPID = 1

func (g *Gateway) pidFile() string { return filepath.Join(g.n.Machine.Proc, "nginx.pid") }

// nginxCommand is the program nginx, with -V, -t or -s reload.
func (g *Gateway) nginxCommand(j *vhost.Job) int {
	if slices.Contains(j.Args, "-V") {
		fmt.Fprintf(j.Output, "nginx version: nginx/1.22.1\nconfigure arguments: --prefix=%s --conf-path=%s --pid-path=%s\n",
			g.n.Machine.Dir, g.n.Path("nginx/nginx.conf"), g.pidFile())
		return 0
	}
	err := nginxTest(g.n.filesAt(j.Path))
	if j.Sleep(nginxParseTime) && err == nil && slices.Contains(j.Args, "reload") {
		err = g.signalByPIDFile()
	}
	if err != nil {
		fmt.Fprintln(j.Output, "nginx: [emerg]", err)
		return 1
	}
	return 0
}

// Reload is `nginx -s reload` by a user.
func (g *Gateway) Reload() error {
	time.Sleep(nginxParseTime)
	return g.signalReload(nginxOverlap)
}

// showBlocked shows the signals that the master blocks. That is SIGHUP during a reload.
func (g *Gateway) showBlocked(mask int) error {
	return g.writeProc(masterPID, "status", fmt.Sprintf("\nSigCgt: 1\nSigBlk: %d\n", mask))
}

func (g *Gateway) writeProc(pid int, name, text string) error {
	path := filepath.Join(g.n.Machine.Proc, strconv.Itoa(pid), name)
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path+".new", []byte(text), 0o644), os.Rename(path+".new", path))
}

// signalReload returns before the master has switched. The old worker stays visible for the time of the overlap.
func (g *Gateway) signalReload(overlap time.Duration) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.runs() {
		return errors.New("there is no master process")
	}
	master, files := g.task.Context(), g.n.Files()
	g.signals++
	go func() {
		survived := g.n.Machine.Sleep(master, nginxSwitchTime)
		if g.startWorker(survived, files, overlap > 0) && g.n.Machine.Sleep(master, overlap) {
			g.endOldWorker()
		}
	}()
	return g.showBlocked(1)
}

// startWorker answers one signal, and reports whether the old worker still runs.
func (g *Gateway) startWorker(survived bool, files Files, keepsOld bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.signals--
	if !survived || !g.runs() {
		return false
	}

	g.keepsOldWorker = keepsOld
	overlaps := g.load(files) && keepsOld
	g.keepsOldWorker = false
	if g.signals > 0 { // the master goes straight on to the next reload
		g.n.c.check(g.showBlocked(1))
	}
	return overlaps
}

func (g *Gateway) endOldWorker() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.runs() {
		return
	}

	g.n.c.check(g.showWorkers(g.worker()))
	if g.signals == 0 {
		g.n.c.check(g.showBlocked(0))
	}
}

// worker returns the process id of the newest worker.
func (g *Gateway) worker() int { return masterPID + g.loads }

func (g *Gateway) showWorkers(pids ...int) error {
	return g.writeProc(masterPID, fmt.Sprintf("task/%d/children", masterPID), strings.Join(lists.Map(pids, strconv.Itoa), " "))
}

// nginxTest refuses a Typo, a missing file that another one Needs, and a needed certificate NAME.crt that does not match NAME.key.
func nginxTest(files Files) error {
	if files["nginx/nginx.conf"] == "" {
		return errors.New("nginx.conf is missing")
	}
	if name := files.Containing(Typo); name != "" {
		return fmt.Errorf("unknown directive in %s", name)
	}
	for name, content := range files {
		_, needed, needs := strings.Cut(head(content), Needs)
		if needed, _, _ = strings.Cut(needed, "\n"); needs && files[needed] == "" {
			return fmt.Errorf("%s needs %s, which is missing", name, needed)
		}
		if site, ok := strings.CutSuffix(needed, ".crt"); ok {
			if _, err := tls.X509KeyPair([]byte(files[needed]), []byte(files[site+".key"])); err != nil {
				return fmt.Errorf("%s: %w", needed, err)
			}
		}
	}
	return nil
}

// showProcesses puts a master and a new worker into the machine's proc file system, where the daemon watches reloads.
func (g *Gateway) showProcesses() error {
	master := masterPID
	worker := g.worker() + 1
	stat := func(pid, parent int) string {
		started := 100 * pid // in ticks, so that each has started long after the one before
		return fmt.Sprintf("%d (nginx) S %d%s %d%[3]s%[3]s", pid, parent, strings.Repeat(" 0", 17), started)
	}
	children, blocked := []int{worker}, 0
	if g.keepsOldWorker {
		children, blocked = []int{g.worker(), worker}, 1
	}

	write := g.writeProc
	descriptors, log := filepath.Join(g.n.Machine.Proc, strconv.Itoa(master), "fd"), strconv.Itoa(3+g.loads)
	return errors.Join(
		os.RemoveAll(descriptors), os.MkdirAll(descriptors, 0o755), os.WriteFile(filepath.Join(descriptors, log), nil, 0o200),
		write(master, "stat", stat(master, 0)), write(master, "cmdline", "nginx: master process nginx"),
		write(worker, "stat", stat(worker, master)), write(worker, "cmdline", "nginx: worker process"),
		g.showWorkers(children...), write(master, "../nginx.pid", strconv.Itoa(master)), g.showBlocked(blocked),
	)
}

func (g *Gateway) hideProcesses() error {
	master := filepath.Join(g.n.Machine.Proc, strconv.Itoa(masterPID))
	return errors.Join(os.RemoveAll(g.pidFile()), os.RemoveAll(master), g.hideJava())
}
