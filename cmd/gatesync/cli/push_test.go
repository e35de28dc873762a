package cli

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// A directory on this machine is a target, too, typed as for rsync.
func TestPushToADirectory(t *testing.T) {
	dir := t.TempDir()
	from, to, state := filepath.Join(dir, "from"), filepath.Join(dir, "copy"), "XDG_STATE_HOME="+filepath.Join(dir, "state")
	if err := os.MkdirAll(filepath.Join(from, "api"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"one", "another"} {
		if err := os.WriteFile(filepath.Join(from, "api", "a.xml"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if r := runWith(t, []string{state}, "push", "--from", from, to, "--dry-run"); r.code != exitDifferences || !strings.Contains(r.out, "api/a.xml") {
			t.Errorf("a dry run: exit code %d: %s%s", r.code, r.out, r.stderr)
		}
		if r := runWith(t, []string{state}, "push", "--from", from, to); r.code != exitDone {
			t.Errorf("exit code %d: %s%s", r.code, r.out, r.stderr)
		}
		if b, err := os.ReadFile(filepath.Join(to, "api", "a.xml")); err != nil || string(b) != text {
			t.Errorf("the copy has %q: %v", b, err)
		}
	}
	if r := runWith(t, []string{state}, "push", "--from", from, filepath.Join(from, "api", "copy")); r.code != exitUsage || !strings.Contains(r.stderr, "one contains the other") {
		t.Errorf("into itself: exit code %d: %s", r.code, r.stderr)
	}
}

// An address that gatesync cannot use is refused, and the error has the right form.
func TestPushTargetsOfOtherPrograms(t *testing.T) {
	from := t.TempDir()
	for to, want := range map[string]string{
		"deploy@gw9:2222": "ssh://deploy@gw9:2222/PATH",
		"gw9::module":     "USER@HOST:PATH",
		"copy":            "./copy",
		"gw9:7950":        "token of the target is missing",
	} {
		if r := run(t, "push", "--from", from, to); r.code != exitUsage || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: exit code %d, without %q: %s", to, r.code, want, r.stderr)
		}
	}
}

// lines is an output that a test reads while the command runs.
type lines struct {
	mu   sync.Mutex
	b    bytes.Buffer
	news chan struct{}
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.news <- struct{}{}:
	default:
	}
	return l.b.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// Under a service manager the output ends in a journal. So gatesync prints the name of the token's
// file there, and not the token. With --json, which is for programs, it prints the token.
func TestReceiveKeepsItsTokenOutOfTheJournal(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	for _, json := range []bool{false, true} {
		args := []string{"receive", "--listen", "127.0.0.1:0", "--data-dir", data, "--tree", "t=" + filepath.Join(dir, "t")}
		if json {
			args = append(args, "--json")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		out := &lines{news: make(chan struct{}, 1)}
		code := make(chan int, 1)
		go func() {
			code <- Program{Stdin: strings.NewReader(""), Stdout: out, Stderr: out, Version: "test"}.Run(ctx, args)
		}()
		for !strings.Contains(out.String(), "token") {
			select {
			case <-out.news:
			case <-ctx.Done():
				t.Fatalf("it says only: %s", out)
			}
		}
		cancel()
		if c := <-code; c != exitDone {
			t.Errorf("exit code %d: %s", c, out)
		}
		file := filepath.Join(data, "token")
		token, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		shown := strings.Contains(out.String(), strings.TrimSpace(string(token)))
		if shown != json || !json && !strings.Contains(out.String(), "token in "+file) {
			t.Errorf("--json %v: it says %s", json, out)
		}
	}
}
