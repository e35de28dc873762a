package cli

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// Three nodes start at once with one and the same list. One makes the cluster, the others
// join it, and all start again with the same command.
func TestUp(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var list []string
	for range 3 {
		list = append(list, daemontest.FreeAddr(t))
	}
	tree := func(i int) string { return filepath.Join(dir, fmt.Sprint("tree", i)) }
	token := filepath.Join(dir, "token")
	up := func() (stop func()) {
		var all []*exec.Cmd
		var logs []*bytes.Buffer
		for i, addr := range list {
			cmd := exec.Command(os.Args[0], "up")
			log := new(bytes.Buffer)
			cmd.Stdout, cmd.Stderr = log, log
			cmd.Env = append(os.Environ(), asProgram, "GATESYNC_JOIN="+strings.Join(list, ","), "GATESYNC_TOKEN_FILE="+token,
				"GATESYNC_DATA_DIR="+filepath.Join(dir, fmt.Sprint("data", i)), "GATESYNC_TREE=conf="+tree(i),
				fmt.Sprint("GATESYNC_NAME=gw", i), "GATESYNC_LISTEN="+addr, "GATESYNC_HTTP=127.0.0.1:0")
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			all, logs = append(all, cmd), append(logs, log)
		}
		return func() {
			for i, cmd := range all {
				_ = cmd.Process.Signal(syscall.SIGTERM)
				if err := cmd.Wait(); err != nil || t.Failed() {
					t.Errorf("gw%d: %v\n%s", i, err, logs[i])
				}
			}
		}
	}
	arrives := func(name string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for i := range list {
			for {
				_, err := os.Stat(filepath.Join(tree(i), name))
				if err == nil {
					break
				}
				if await.For(ctx, 20*time.Millisecond) != nil {
					t.Error(err)
					break
				}
			}
		}
	}
	write := func(i int, name string) {
		t.Helper()
		if err := os.MkdirAll(tree(i), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(tree(i), name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(0, "first")
	stop := up()
	arrives("first")
	stop()
	if info, err := os.Stat(token); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the token: %v, %v", info, err)
	}
	write(2, "second")
	stop = up()
	arrives("second")
	stop()

	// A first node that has lost its data directory must not make a second cluster.
	r := runWith(t, []string{"GATESYNC_TOKEN_FILE=" + token}, "up", "--data-dir", filepath.Join(dir, "lost"), "--tree", "conf="+tree(0))
	if r.code != exitUsage || !strings.Contains(r.stderr, "For a new cluster, remove "+token+" first") {
		t.Errorf("exit code %d, %s", r.code, r.stderr)
	}
}

func TestUpWithoutAToken(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	for says, args := range map[string][]string{
		"--token is missing":        {"up", "127.0.0.1:1"},
		"a token is for joining":    {"up", "--token", "gs1-x"},
		"are for a node that joins": {"up", "--witness"},
		"omit --data-dir":           {"up", "--service"},
		"up takes at most one":      {"up", "a", "b"},
		"--tree is missing":         {"up"},
	} {
		r := run(t, append(args, "--data-dir", data, "--listen", "127.0.0.1:0", "--http", "")...)
		if r.code != exitUsage || !strings.Contains(r.stderr, says) {
			t.Errorf("%q: exit code %d, %s", args, r.code, r.stderr)
		}
	}
	if _, err := os.Stat(data); !os.IsNotExist(err) {
		t.Errorf("it made %s", data)
	}
}

// A node that cannot listen does not become a member before that shows.
func TestUpWithATakenPort(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	data, tree := filepath.Join(t.TempDir(), "data"), t.TempDir()
	for _, args := range [][]string{{"up", "127.0.0.1:1", "--token", "gs1-x"}, {"up", "--tree", "conf=" + tree}} {
		r := run(t, append(args, "--name", "gw2", "--listen", taken.Addr().String(), "--data-dir", data)...)
		if r.code != exitFailed || !strings.Contains(r.stderr, "another program uses "+taken.Addr().String()) {
			t.Errorf("%q: exit code %d, %s", args, r.code, r.stderr)
		}
	}
	if _, err := os.Stat(data); !os.IsNotExist(err) {
		t.Errorf("it made %s", data)
	}
}

// The files for containers set no variable that gatesync does not know.
func TestVariablesOfContainers(t *testing.T) {
	for _, file := range []string{"container/compose.yaml", "kubernetes.yaml"} {
		text, err := os.ReadFile("../../../dist/" + file)
		if err != nil {
			t.Fatal(err)
		}
		var environ []string
		for _, name := range regexp.MustCompile(`GATESYNC_[A-Z_]+\b`).FindAllString(string(text), -1) {
			environ = append(environ, name+"=x")
		}
		if stray := config.StrayVariables(environ); len(environ) < 4 || len(stray) > 0 {
			t.Errorf("%s: %d variables, %q", file, len(environ), stray)
		}
	}
}

// A signal ends a waiting node as it ends a daemon, and leaves nothing behind.
func TestUpIsStoppedWhileItWaits(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out, errs bytes.Buffer
	args := []string{"up", "127.0.0.1:1", "--data-dir", data, "--token-file", data, "--listen", "127.0.0.1:0", "--http", ""}
	if code := (Program{Stdout: &out, Stderr: &errs}).Run(ctx, args); code != exitDone || !strings.Contains(errs.String(), "stopped before") {
		t.Errorf("exit code %d, %s", code, errs.String())
	}
	if _, err := os.Stat(data); !os.IsNotExist(err) {
		t.Errorf("it made %s", data)
	}
}
