package workers_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/workers"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
	"github.com/gatesync/gatesync/internal/testbed/poll"
)

// installed returns the path of a gateway's program.
func installed(t *testing.T, name string) string {
	t.Helper()
	for _, file := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(file); err == nil {
			return path
		}
	}
	t.Fatalf("%s is not installed: apt-get install %[1]s", name)
	return ""
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func answer(address string) string {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	res, err := client.Get("http://" + address)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = res.Body.Close() }()
	body, _ := io.ReadAll(res.Body)
	return string(body)
}

// stall stops a process for some time.
func stall(t *testing.T, p *os.Process, d time.Duration) {
	t.Helper()
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	resume := func() { _ = p.Signal(syscall.SIGCONT) } // it may have ended
	time.AfterFunc(d, resume)
	t.Cleanup(resume)
}

func TestReloadOfRealGateways(t *testing.T) {
	for name, c := range map[string]struct {
		start, reload []string
		conf          string // with the address and the answer
	}{
		nginx: {
			[]string{"nginx", "-p", ".", "-e", "stderr", "-c", "conf"}, []string{"nginx", "-p", ".", "-e", "stderr", "-c", "conf", "-s", "reload"},
			"daemon off; pid pid; events {} http { access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; " +
				"uwsgi_temp_path t; scgi_temp_path t; server { listen %s; return 200 %s; } }",
		},
		haproxy: {
			[]string{"haproxy", "-W", "-db", "-p", "pid", "-f", "conf"}, []string{"sh", "-c", "kill -USR2 $(cat pid)"},
			"global\n maxconn 20\nfrontend f\n mode http\n bind %s\n http-request return content-type text/plain string %s\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			program, dir, address, taken := installed(t, name), t.TempDir(), daemontest.FreeAddr(t), listen(t).Addr().String()
			prepare := func(args []string, address, text string) *exec.Cmd {
				if err := os.WriteFile(filepath.Join(dir, "conf"), fmt.Appendf(nil, c.conf, address, text), 0o644); err != nil {
					t.Fatal(err)
				}
				cmd := exec.Command(strings.Replace(args[0], name, program, 1), args[1:]...)
				cmd.Dir = dir
				return cmd
			}
			reload := func(address, text string, timeout time.Duration) (bool, error) {
				w := workers.Begin(t.Context(), workers.Master{Kinds: known, Proc: "/proc", Dir: dir, Reload: c.reload})
				w.AwaitEarlierReload(t.Context(), time.Minute)
				if out, err := prepare(c.reload, address, text).CombinedOutput(); err != nil || w == nil {
					t.Fatalf("%s, %v; watch %v", out, err, w)
				}
				return w.Await(t.Context(), timeout)
			}
			master := prepare(c.start, address, "first")
			if err := master.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = master.Process.Signal(syscall.SIGTERM); _ = master.Wait() })
			poll.Until(t, "the gateway answers", func() bool { return answer(address) == "first" })
			for _, text := range []string{"a", "b", "c", "d", "e"} {
				if certain, err := reload(address, text, time.Minute); err != nil || !certain || answer(address) != text {
					t.Fatalf("reload %s: %v, %v; the answer is %q", text, certain, err, answer(address))
				}
			}
			if _, err := reload(taken, "lost", time.Second); err == nil || !strings.Contains(err.Error(), "keeps its old workers") {
				t.Errorf("with a port that is in use: %v", err)
			}
			if name == haproxy {
				stall(t, master.Process, 3500*time.Millisecond) // as on a busy machine, while it still tries the port
			}
			if _, err := reload(address, "last", time.Minute); err != nil || answer(address) != "last" {
				t.Errorf("after the correction: %v; the answer is %q", err, answer(address))
			}
		})
	}
}
