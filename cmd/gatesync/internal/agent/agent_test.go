package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// host runs a launcher's command with the local shell, in directories of its own.
type host struct {
	t              *testing.T
	launcher       Launcher
	home, tmp, bin string
	login          string // shell commands that run first
	// write replaces the connection's Write during an upload.
	write func(w io.WriteCloser, b []byte) (int, error)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newHost(t *testing.T) *host {
	h := &host{t: t, home: t.TempDir(), tmp: t.TempDir(), bin: t.TempDir()}
	h.launcher = Launcher{Program: filepath.Join(t.TempDir(), "program"), Installed: "installed-gatesync"}
	h.release(1)
	return h
}

// release writes a version of the program to bring.
func (h *host) release(version int) {
	program := fmt.Sprintf("#!/bin/sh\necho brought \"$@\"\nexit\n%d%s", version, strings.Repeat("#", 200<<10))
	check(h.t, os.WriteFile(h.launcher.Program, []byte(program), 0o600))
}

// tool puts a script first in the host's PATH.
func (h *host) tool(name, script string) {
	check(h.t, os.WriteFile(filepath.Join(h.bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
}

type pipes struct {
	io.ReadCloser
	in   io.WriteCloser
	host *host
	sent int
}

func (p *pipes) Close() error { return errors.Join(p.in.Close(), p.ReadCloser.Close()) }

func (p *pipes) Write(b []byte) (int, error) {
	if bytes.HasPrefix(b, []byte("mark=")) {
		return p.in.Write(b)
	}
	p.sent += len(b)
	if p.host.write != nil {
		return p.host.write(p.in, b)
	}
	return p.in.Write(b)
}

type outcome struct {
	output, path string
	uploaded     bool
	err          error
}

func (h *host) start() outcome {
	cmd := exec.Command("sh", slices.Concat([]string{"-c", h.login + "\nexec \"$@\"", "login"}, h.launcher.Command(), []string{"it's"})...)
	cmd.Env = []string{"HOME=" + h.home, "TMPDIR=" + h.tmp, "PATH=" + h.bin + ":/usr/bin:/bin"}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return outcome{err: err}
	}
	conn := &pipes{ReadCloser: out, in: in, host: h}
	process, err := h.launcher.Start(context.Background(), conn)
	var output []byte
	if err == nil {
		output, err = io.ReadAll(process.Stream)
	}
	_ = conn.Close()
	_ = cmd.Wait()
	return outcome{string(output), process.Path, conn.sent > 0, err}
}

// runs checks that the brought program runs, and returns the path of its copy.
func (h *host) runs(uploaded bool) string {
	h.t.Helper()
	o := h.start()
	if o.err != nil || o.output != "brought it's\n" || o.uploaded != uploaded {
		h.t.Fatalf("%+v, want uploaded=%v", o, uploaded)
	}
	return o.path
}

// holds checks which files the host has.
func (h *host) holds(want ...string) {
	h.t.Helper()
	var got []string
	for _, root := range []string{h.home, h.tmp} {
		check(h.t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				got = append(got, path)
			}
			return err
		}))
	}
	slices.Sort(got)
	if want = slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		h.t.Fatalf("the host has %q, want %q", got, want)
	}
}

func TestProgramIsUploadedOnceDespiteABanner(t *testing.T) {
	h := newHost(t)
	h.login = `printf 'Welcome\n\033[1mno newline'`
	path := h.runs(true)
	if filepath.Dir(path) != filepath.Join(h.home, ".cache/gatesync/programs") || h.runs(false) != path {
		t.Fatal(path)
	}
	h.holds(path)
}

func TestHostsOwnProgramIsPreferred(t *testing.T) {
	h := newHost(t)
	h.tool("uname", "echo other")
	h.tool("installed-gatesync", `echo installed "$@"`)
	if o := h.start(); o != (outcome{output: "installed it's\n"}) {
		t.Errorf("%+v", o)
	}
	h.launcher.Installed = "~/../" + filepath.Base(h.bin) + "/installed-gatesync"
	if o := h.start(); o != (outcome{output: "installed it's\n"}) {
		t.Errorf("below the home directory: %+v", o)
	}
	h.login = `printf 'banner\0gatesync push\0forced'; exit`
	if o := h.start(); o != (outcome{output: receiverGreeting + "forced"}) {
		t.Errorf("forced command: %+v", o)
	}
	h.holds()
}

func TestChangedCopyIsReplaced(t *testing.T) {
	h := newHost(t)
	path := h.runs(true)
	for _, change := range []string{
		`printf '#!/bin/sh\necho changed' >"$1"`, `chmod 600 "$1"`, `chmod 777 "$1"`, `rm "$1"; mkdir "$1"`, `rm "$1"; mkfifo "$1"`,
	} {
		check(t, exec.Command("sh", "-c", change, "sh", path).Run())
		h.runs(true)
		h.holds(path)
	}
}

func TestUnusableHomeFallsBackToTheTemporaryDirectory(t *testing.T) {
	for name, spoil := range map[string]func(h *host){
		"cannot be created": func(h *host) { h.home = "/dev/null" },
		"open to others":    func(h *host) { h.login = `mkdir -p -m 777 "$HOME/.cache/gatesync/programs"` },
		"noexec":            func(h *host) { h.tool("chmod", `case $2 in "$HOME"/*) ;; *) /bin/chmod "$@" ;; esac`) },
		"full":              func(h *host) { h.tool("df", `case $2 in "$HOME"/*) printf 'head\nfs 9 9 0 100 /\n' ;; esac`) },
		"over quota": func(h *host) {
			h.tool("cat", `case $(readlink /proc/$$/fd/1) in "$HOME"/*) exit 1 ;; esac; exec /bin/cat`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			home := h.home
			spoil(h)
			path := h.runs(true)
			if !strings.HasPrefix(path, h.tmp) || h.runs(false) != path {
				t.Fatal(path)
			}
			h.home = home
			h.holds(path)
		})
	}
}

func TestFailureSaysWhyAndLeavesNothing(t *testing.T) {
	for want, spoil := range map[string]func(h *host){
		"the host is Linux vax": func(h *host) {
			h.tool("uname", `case $1 in -s) echo Linux ;; -m) echo vax ;; *) echo Linux vax ;; esac`)
		},
		"has too little free space": func(h *host) { h.launcher.Reserve = 1 << 60 },
		"cannot be written":         func(h *host) { h.login = "ulimit -c 0; ulimit -f 8" },
		"does not run there":        func(h *host) { check(h.t, os.WriteFile(h.launcher.Program, []byte("#!/no/such/loader\n"), 0o600)) },
		"no shell has started":      func(h *host) { h.login = "echo This account is not available; exit 1" },
		"prints without end":        func(h *host) { h.login = "exec yes" },
		"has not answered":          func(h *host) { h.login, h.launcher.Timeout = "read -r _; exit", time.Millisecond },
		"wrong digest": func(h *host) {
			h.write = func(w io.WriteCloser, b []byte) (int, error) { return w.Write(bytes.ToUpper(b)) }
		},
		"interrupted": func(h *host) {
			h.write = func(w io.WriteCloser, b []byte) (int, error) {
				n, err := w.Write(b)
				return n, errors.Join(err, w.Close())
			}
		},
	} {
		t.Run(want, func(t *testing.T) {
			h := newHost(t)
			spoil(h)
			if o := h.start(); o.err == nil || !strings.Contains(o.err.Error(), want) {
				t.Fatalf("%+v", o)
			}
			h.holds()
		})
	}
}

func TestDryRunLeavesNothingAndUsesACopy(t *testing.T) {
	h := newHost(t)
	h.launcher.DryRun = true
	path := h.runs(true)
	h.holds()
	if made, err := os.ReadDir(h.home); path != "" || len(made) > 0 || err != nil {
		t.Fatal(path, made, err)
	}
	h.launcher.DryRun = false
	path = h.runs(true)
	old := time.Unix(1e9, 0)
	check(t, os.Chtimes(path, old, old))
	h.launcher.DryRun = true
	h.runs(false)
	if info, err := os.Stat(path); err != nil || !info.ModTime().Equal(old) {
		t.Fatal(info, err)
	}
}

func TestConcurrentUploadsLeaveOneCopy(t *testing.T) {
	h := newHost(t)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			if o := h.start(); o.err != nil || o.output != "brought it's\n" {
				t.Errorf("%+v", o)
			}
		})
	}
	all.Wait()
	h.holds(h.runs(false))
}

func TestOldCopiesAreRemoved(t *testing.T) {
	h := newHost(t)
	age := func(path string, by time.Duration) { check(t, os.Chtimes(path, time.Time{}, time.Now().Add(-by))) }
	var paths []string
	for version := range 5 {
		h.release(version)
		paths = append(paths, h.runs(true))
		age(paths[version], time.Duration(9-version)*time.Hour)
	}
	h.holds(paths[2:]...)
	abandoned, running := filepath.Join(filepath.Dir(paths[0]), "upload.a"), filepath.Join(filepath.Dir(paths[0]), "upload.b")
	check(t, errors.Join(os.WriteFile(abandoned, nil, 0o600), os.WriteFile(running, nil, 0o600)))
	age(abandoned, time.Hour)
	age(paths[2], 40*24*time.Hour)
	age(paths[4], 40*24*time.Hour)
	h.runs(false)
	h.holds(paths[3], paths[4], running)
}

func TestUploadKeepsTheLimit(t *testing.T) {
	h := newHost(t)
	h.launcher.Limit = 1 << 20
	begun := time.Now()
	h.runs(true)
	if took := time.Since(begun); took < 150*time.Millisecond {
		t.Errorf("200 KB at 1 MB/s took %s", took)
	}
}
