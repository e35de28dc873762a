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

	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

const (
	nginxParseTime  = 30 * time.Millisecond
	nginxSwitchTime = 100 * time.Millisecond // from the signal to new workers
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
	return g.signalReload()
}

// showBlocked shows the signals that the master blocks. That is SIGHUP during a reload.
func (g *Gateway) showBlocked(mask int) error {
	return g.writeProc(masterPID, "status", fmt.Sprintf("\nSigCgt: 1\nSigBlk: %d\n", mask))
}

func (g *Gateway) writeProc(pid int, name, text string) error {
	path := filepath.Join(g.n.Machine.Proc, strconv.Itoa(pid), name)
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path+".new", []byte(text), 0o644), os.Rename(path+".new", path))
}

// signalReload returns before the master has switched.
func (g *Gateway) signalReload() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.runs() {
		return errors.New("there is no master process")
	}
	master, files := g.task.Context(), g.n.Files()
	g.signals++
	go func() {
		survived := g.n.Machine.Sleep(master, nginxSwitchTime)
		g.mu.Lock()
		defer g.mu.Unlock()

		g.signals--
		if !survived || !g.runs() {
			return
		}
		g.load(files)
		if g.signals > 0 { // the master goes straight on to the next reload
			g.n.c.check(g.showBlocked(1))
		}
	}()
	return g.showBlocked(1)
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
	worker := master + 1 + g.loads
	stat := func(pid, parent int) string {
		return fmt.Sprintf("%d (nginx) S %d%s", pid, parent, strings.Repeat(" 0", 20))
	}
	write := g.writeProc
	descriptors, log := filepath.Join(g.n.Machine.Proc, strconv.Itoa(master), "fd"), strconv.Itoa(3+g.loads)
	return errors.Join(
		os.RemoveAll(descriptors), os.MkdirAll(descriptors, 0o755), os.WriteFile(filepath.Join(descriptors, log), nil, 0o200),
		write(master, "stat", stat(master, 0)), write(master, "cmdline", "nginx: master process nginx"),
		write(worker, "stat", stat(worker, master)), write(worker, "cmdline", "nginx: worker process"),
		write(master, fmt.Sprintf("task/%d/children", master), strconv.Itoa(worker)),
		write(master, "../nginx.pid", strconv.Itoa(master)), g.showBlocked(0),
	)
}

func (g *Gateway) hideProcesses() error {
	return errors.Join(os.RemoveAll(g.pidFile()), os.RemoveAll(filepath.Join(g.n.Machine.Proc, strconv.Itoa(masterPID))))
}
