package integration

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// With --bring-program, a push over a real sshd needs no gatesync on the other host.
func TestPushBringsItsProgram(t *testing.T) {
	t.Parallel()
	b := newPushBed(t)
	b.sshd()
	home := filepath.Dir(b.dst)
	cache := filepath.Join(home, "cache")
	// The wrapper stands where sudo would, and prints a banner as a login shell may.
	wrapper := filepath.Join(home, "wrapper")
	writeScript(t, wrapper, "#!/bin/sh\nprintf 'Welcome'\nXDG_CACHE_HOME='"+cache+"' TMPDIR='"+home+"' exec \"$@\"\n")
	b.binary = "gatesync-that-is-not-there"
	files(t, b.src, some(5))

	if _, a := b.push(); a.code != 1 || !strings.Contains(a.stderr, "--bring-program") {
		t.Fatalf("without the flag: exit code %d: %s", a.code, a.stderr)
	}
	b.binary = wrapper + " " + b.binary
	if p, a := b.push("--bring-program", "--dry-run"); a.code != 3 || len(p.what("add")) != 10 {
		t.Fatalf("dry run: exit code %d, %+v: %s", a.code, p, a.stderr)
	}
	if _, err := os.Stat(cache); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("the cache exists before the first real push: %v", err)
	}

	b.must("--bring-program")
	copies, err := filepath.Glob(filepath.Join(cache, "gatesync", "programs", "*"))
	if err != nil || len(copies) != 1 {
		t.Fatalf("copies: %q, %v", copies, err)
	}
	if err := os.WriteFile(copies[0], []byte("#!/bin/sh\nexit 9\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	files(t, b.src, map[string]string{"second": "2"})
	b.must("--bring-program")
	repaired, err := os.Stat(copies[0])
	if err != nil {
		t.Fatal(err)
	}

	files(t, b.src, map[string]string{"third": "3"})
	if err := os.WriteFile(filepath.Join(b.dst, "second"), []byte("edited there"), 0o644); err != nil {
		t.Fatal(err)
	}
	a := runCommand(b.command("--bring-program"))
	_, advice, _ := strings.Cut(a.stdout, "`")
	advice, _, _ = strings.Cut(advice, "`")
	if shown := runCommand(exec.Command("sh", "-c", advice)); a.code != 0 || !strings.Contains(shown.stdout, "edited there") {
		t.Fatalf("the push gave %+v, and its advice %+v", a, shown)
	}
	b.same()
	if used, err := os.Stat(copies[0]); err != nil || !os.SameFile(used, repaired) {
		t.Fatalf("an intact copy was uploaded again: %v", err)
	}

	b.ssh += " -o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=yes"
	if _, a := b.push("--bring-program"); a.code != 1 || !strings.Contains(a.stderr, "Host key verification failed") {
		t.Fatalf("exit code %d: %s", a.code, a.stderr)
	}
}
