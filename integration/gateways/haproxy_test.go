package gateways

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// TestHAProxy keeps a directory of configuration files, one for each backend.
func TestHAProxy(t *testing.T) {
	t.Parallel()
	haproxy := needs(t, "haproxy", "haproxy", "/usr/sbin/haproxy")
	newBed(t, kind{
		name: "haproxy", preset: "haproxy", together: 5,
		start: func(t *testing.T, home, dir string) *gateway { return startHAProxy(t, haproxy, home, dir) },
		file: func(app string, version int) (string, []byte) {
			return app + ".cfg", fmt.Appendf(nil, "backend %s\n  http-request return status 200 content-type text/plain string \"version %d.\"\n", app, version)
		},
		page: func(app string) string { return "/" + app },
	}).replaceAndDeploy()
}

// haproxyConfig begins each HAProxy's configuration. A new process takes over the sockets of the
// old one through the socket of the first line.
const haproxyConfig = `global
  maxconn 1000
  nbthread 1
  stats socket %s/admin level admin expose-fd listeners
defaults
  mode http
  timeout connect 2s
  timeout client 10s
  timeout server 10s
frontend all
  bind 127.0.0.1:%d
`

// haproxyBackends sends /NAME to the backend NAME.
const haproxyBackends = "  use_backend %[path,field(2,/)]\n  default_backend none\nbackend none\n  http-request return status 404\n"

// startHAProxy starts an HAProxy that sends /NAME to the backend NAME of the files in dir.
func startHAProxy(t testing.TB, haproxy, home, dir string) *gateway {
	t.Helper()
	port := daemontest.FreePort(t)
	text := fmt.Sprintf(haproxyConfig, home, port) + haproxyBackends
	return runHAProxy(t, haproxy, home, dir, port, text)
}

// runHAProxy starts an HAProxy with a configuration, followed by the files in dir.
func runHAProxy(t testing.TB, haproxy, home, dir string, port int, config string) *gateway {
	t.Helper()
	conf := filepath.Join(home, "haproxy.cfg")
	if err := os.WriteFile(conf, []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
	files := []string{"-f", conf}
	if dir != "" {
		files = append(files, "-f", dir)
	}
	g := &gateway{process: launch(t, "haproxy in "+home, home+"/log", home, append([]string{haproxy, "-W", "-db"}, files...)...), dir: dir, base: "http://" + loopback(port)}
	g.answers()
	eventually(t, patience, g.name+" has loaded its files", func() error {
		if g.loads() == 0 {
			return errors.New("its output does not say so")
		}
		return nil
	})
	if dir != "" {
		startReloader(t, dir, append([]string{haproxy, "-c", "-q"}, files...), g.reloadHAProxy)
	}
	return g
}

// loads counts how often HAProxy has read its files and started a worker with them.
func (g *gateway) loads() int { return strings.Count(g.tail(math.MaxInt), "Loading success.") }

// reloadHAProxy returns when a new worker runs. HAProxy loses a signal that arrives during a
// reload, so one reload has to end before the next begins.
func (g *gateway) reloadHAProxy() {
	for before := g.loads(); g.loads() == before; {
		g.signal(syscall.SIGUSR2)
		for until := time.Now().Add(2 * time.Second); g.loads() == before && time.Now().Before(until); {
			select {
			case <-g.Exited():
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	}
}

// haproxySite is an HAProxy that reads nothing but its tree.
func haproxySite(t *testing.T) site {
	haproxy := needs(t, "haproxy", "haproxy", "/usr/sbin/haproxy")
	answer := "backend shop\n  http-request return status %d content-type text/plain string \"version %d.\"\n"
	return site{
		name: "haproxy", ready: (*gateway).answers, tree: "haproxy,ignore=/local.cfg", page: "shop.cfg",
		good:   func(version int) string { return fmt.Sprintf(answer, 200, version) },
		broken: "backend shop\n  http-reqest return status 200\n", complaint: "unknown keyword 'http-reqest'",
		failing: fmt.Sprintf(answer, 503, 0),
		start: func(n *node) (*gateway, string) {
			home, port := filepath.Dir(n.tree), daemontest.FreePort(t)
			n.write("local.cfg", fmt.Sprintf(haproxyConfig, home, port)+haproxyBackends)
			g := &gateway{process: launch(t, "haproxy of "+n.name, home+"/haproxy.log", home, haproxy, "-W", "-db", "-f", n.tree), dir: n.tree, base: "http://" + loopback(port)}
			return g, fmt.Sprintf(`check: "%s -c -f {dir}", apply: "sh -c 'kill -USR2 %d'"`, haproxy, g.Pid())
		},
	}
}
