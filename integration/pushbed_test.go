package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// pushBed has a source directory and a target on this machine, which is reached as over ssh.
type pushBed struct {
	t        testing.TB
	src, dst string
	data     string   // data directory of the target, or "" for the default
	binary   string   // the program at the target
	ssh      string   // the ssh command
	to       string   // the argument TARGET
	vars     []string // additional environment variables of the pusher
}

// pushed is the part of the output of `push --json` about one tree.
type pushed struct {
	Tree      string `json:"tree"`
	Added     uint64 `json:"added"`
	Changed   uint64 `json:"changed"`
	Deleted   uint64 `json:"deleted"`
	Unchanged uint64 `json:"unchanged"`
	Files     int    `json:"files_sent"`
	Content   int64  `json:"content_bytes"`
	Resumed   int64  `json:"resumed_bytes"`
	Sent      int64  `json:"wire_sent"`
	Received  int64  `json:"wire_received"`
	Paths     []struct {
		Path string `json:"path"`
		What string `json:"what"`
		Why  string `json:"why"`
	} `json:"paths"`
}

func (p pushed) wire() int64 { return p.Sent + p.Received }

// what returns the paths that the report marks with a word.
func (p pushed) what(word string) (paths []string) {
	for _, l := range p.Paths {
		if l.What == word {
			paths = append(paths, l.Path)
		}
	}
	return paths
}

// sshStub replaces ssh in tests that do not need a real sshd. It runs the command on this machine
// with the shell, as sshd does.
const sshStub = `#!/bin/sh
while [ "$1" != "--" ]; do shift; done
shift 2
exec sh -c "$*"
`

func newPushBed(t testing.TB) *pushBed {
	t.Helper()
	dir := tempDir(t)
	b := &pushBed{t: t, src: filepath.Join(dir, "src"), dst: filepath.Join(dir, "dst"), data: filepath.Join(dir, "data"), ssh: filepath.Join(dir, "ssh"), binary: gatesync}
	b.to = "ssh://there" + b.dst
	if err := os.Mkdir(b.src, 0o755); err != nil {
		t.Fatal(err)
	}
	writeScript(t, b.ssh, sshStub)
	return b
}

// writeScript writes a program. A process that another test starts at the same time must not
// inherit the file while it is open for writing. Otherwise the program could not be executed
// until that process has called exec (golang/go#22315).
func writeScript(t testing.TB, file, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

func (b *pushBed) command(args ...string) *exec.Cmd {
	line := append([]string{"push", "--from", b.src, b.to, "--ssh", b.ssh, "--remote-binary", b.binary}, args...)
	if b.data != "" {
		line = append(line, "--remote-data-dir", b.data)
	}
	cmd := exec.Command(gatesync, line...)
	cmd.Env = append(append(os.Environ(), "GATESYNC_FREE_RESERVE=1MB"), b.vars...)
	return cmd
}

// push runs `gatesync push` and returns its report and its exit code.
func (b *pushBed) push(args ...string) (pushed, answer) {
	b.t.Helper()
	a := runCommand(b.command(append([]string{"--json"}, args...)...))
	if a.code < 0 {
		b.t.Fatalf("push did not exit by itself: %s", a.stderr)
	}
	var all []pushed
	if strings.HasPrefix(a.stdout, "[") {
		if err := json.Unmarshal([]byte(a.stdout), &all); err != nil {
			b.t.Fatalf("%v in %s", err, a.stdout)
		}
	}
	if len(all) == 0 {
		return pushed{}, a
	}
	return all[0], a
}

// must runs a push that must succeed, and checks that the target then equals the source.
func (b *pushBed) must(args ...string) pushed {
	b.t.Helper()
	p, a := b.push(args...)
	if a.code != 0 {
		b.t.Fatalf("push %q: exit code %d\n%s%s", args, a.code, a.stdout, a.stderr)
	}
	b.same()
	return p
}

// same checks that the target equals the source.
func (b *pushBed) same() {
	b.t.Helper()
	out, err := exec.Command("diff", "-r", "--no-dereference", "-x", ".gatesync", b.src, b.dst).CombinedOutput()
	if err != nil {
		b.t.Fatalf("the target is not the folder: %v\n%.2000s", err, out)
	}
}

// files writes files into a directory. Empty content removes a file. An existing entry is removed
// first, so that nothing is written through a link.
func files(t testing.TB, dir string, content map[string]string) {
	t.Helper()
	for p, c := range content {
		p = filepath.Join(dir, p)
		err := os.RemoveAll(p)
		if c != "" {
			if err = os.MkdirAll(filepath.Dir(p), 0o755); err == nil {
				err = os.WriteFile(p, []byte(c), 0o644)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// some returns the content of a small tree with n files.
func some(n int) map[string]string {
	out := map[string]string{}
	for i := range n {
		out[fmt.Sprintf("d%d/f%d.xml", i%5, i)] = fmt.Sprintf("<api name='%d'/>", i)
	}
	return out
}
