package nfs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
)

// farm is the set-up with which docs/shared-mounts.md begins. Models of API Manager read both their trees from one
// export with root_squash, and each node restarts its gateway for a switch.
type farm struct {
	*cluster
	export string // the directory on the server
	mounts map[*node]*mount
	units  map[*node]*unit
	client *http.Client
	// serves has what each gateway must serve, by the name of the file.
	serves map[string]string
}

const (
	// clientAddr stays when the server vanishes.
	clientAddr = "10.99.0.200"
	pingAPI    = "server/" + apis + "ping.xml"
	tenantAPI  = "tenants/1/" + apis + "shop.xml"
)

// api returns the content of a file in some edition.
func api(file, edition string) string {
	name := strings.TrimSuffix(filepath.Base(file), ".xml")
	return fmt.Sprintf(`<api xmlns="http://ws.apache.org/ns/synapse" name="%s" context="/%[1]s">`+
		`<resource methods="GET"><inSequence><property name="edition" value="1"/>%s<respond/></inSequence></resource></api>`, name, edition)
}

func edition(n int) string { return fmt.Sprintf(`<property name="e" value="%d"/>`, n) }

// farm starts some gateways and their nodes, and waits until all serve and have current copies.
func (b *bed) farm(gateways int, f flavour) *farm {
	b.t.Helper()
	b.unprivileged = true
	b.http = "0.0.0.0:7947"
	b.server.export(squashed)
	name := b.server.dir("farm-" + strings.ToLower(filepath.Base(b.t.Name())))
	s := &farm{mounts: map[*node]*mount{}, units: map[*node]*unit{}, client: b.client(), serves: map[string]string{}}
	s.export = name
	for _, file := range []string{pingAPI, tenantAPI} {
		s.serves[file] = api(file, edition(0))
		b.check(write(b.server.path(name), file, s.serves[file]))
	}
	b.must("chown", "-R", fmt.Sprintf("%d:%[1]d", gatewayUser), b.server.path(name))

	systemd, homes := b.installSystemctl(), b.gatewayDir("apim")
	mounts, units := map[*host]*mount{}, map[*host]*unit{}
	var trees []string
	for _, h := range b.hosts[:gateways] {
		mounts[h] = h.mount(name, f)
		home := homes + "/" + h.name
		b.check(write(home, "bin/version.txt", "WSO2 API Manager v2.6.0\n"))
		b.check(write(home, "repository/logs/wso2carbon.log", ""))
		b.check(os.Mkdir(home+"/repository/deployment", 0o755))
		b.must("chown", "-R", fmt.Sprintf("%d:%[1]d", gatewayUser), home)
		b.check(os.Symlink(mounts[h].path+"/server", home+"/repository/deployment/server"))
		b.check(os.Symlink(mounts[h].path+"/tenants", home+"/repository/tenants"))
		trees = append(trees, home+"/repository/deployment/server")
		units[h] = h.newUnit(systemd, home)
	}
	s.cluster = b.clusterWith(func(n *node) { s.mounts[n], s.units[n] = mounts[n.host], units[n.host] }, trees,
		"--gateway", "wso2="+homes+"/{host}", "--standby", homes+"/{host}/standby", "--unit", "apim",
		"--health", "http://127.0.0.1"+carbonPort+"/services/Version")

	s.awaitOn(false, s.nodes...)
	s.awaitServed()
	for _, u := range s.units {
		u.history()
	}
	return s
}

// client returns a client on a machine of its own.
func (b *bed) client() *http.Client {
	b.must("ip", "addr", "add", clientAddr+"/32", "dev", "br0")
	b.must("ip", "route", "add", "10.99.0.0/25", "dev", "br0", "src", clientAddr)
	b.t.Cleanup(func() { b.must("ip", "addr", "del", clientAddr+"/32", "dev", "br0") })
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(clientAddr)}}
	return &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}}
}

// call returns the body of an answer with the status 200.
func (s *farm) call(method string, n *node, path, body string) (string, error) {
	req, err := http.NewRequest(method, "http://"+n.host.addr()+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	res, err := s.client.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	got, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s%s: %s: %s", n.name, path, res.Status, got)
	}
	return string(got), err
}

// save is a call of the Publisher.
func (s *farm) save(n *node, file, content string) {
	s.b.t.Helper()
	_, err := s.call(http.MethodPost, n, carbonPort+"/files/"+file, content)
	s.b.check(err)
	s.serves[file] = content
}

// allServe returns an error unless each gateway serves each file.
func (s *farm) allServe() error {
	for _, n := range s.nodes {
		for file, want := range s.serves {
			if got, err := s.call(http.MethodGet, n, carbonPort+"/files/"+file, ""); got != want {
				return fmt.Errorf("%s serves %q (%w), want %q", n.name, got, err, want)
			}
		}
	}
	return nil
}

func (s *farm) awaitServed() {
	s.b.t.Helper()
	s.await("all gateways serve all files", s.allServe)
}

// await is eventually for what takes minutes.
func (s *farm) await(what string, ask func() error) {
	s.b.t.Helper()
	defer func() { s.b.t.Logf("%s: %s", time.Now().Format(time.TimeOnly), what) }()
	eventually(s.b.t, time.Minute, what, func() error {
		err := ask()
		if err != nil {
			time.Sleep(2 * time.Second)
		}
		return err
	})
}

// awaitOn waits until the nodes have ended their turns, and have both trees on their copies or on the mount.
func (s *farm) awaitOn(standby bool, nodes ...*node) {
	s.b.t.Helper()
	for _, n := range nodes {
		s.await(fmt.Sprintf("%s is on its copies: %v", n.name, standby), func() error {
			st, err := n.status()
			isElsewhere := func(t treeStatus) bool { return t.Standby.Active != standby || !t.Standby.Current }
			if err == nil && (len(st.Trees) != 2 || slices.ContainsFunc(st.Trees, isElsewhere) || st.Restart.Phase != "" || !st.Ready) {
				err = fmt.Errorf("%+v", st)
			}
			return err
		})
	}
}

// awaitAdvice waits until `status` says something, wherever it breaks its lines.
func (s *farm) awaitAdvice(n *node, want string) {
	s.b.t.Helper()
	var said string
	s.await(n.name+" says: "+want, func() error {
		said = n.ask("status").stdout
		if !strings.Contains(strings.Join(strings.Fields(said), " "), want) {
			return errors.New(said)
		}
		return nil
	})
	s.b.t.Log(said)
}

// awaitPhase returns the first node that reports a phase of its turn.
func (s *farm) awaitPhase(phase string) (found *node) {
	s.b.t.Helper()
	eventually(s.b.t, time.Minute, "a node is "+phase, func() error {
		for _, n := range s.nodes {
			if st, err := n.status(); err == nil && st.Restart.Phase == phase {
				found = n
				return nil
			}
		}
		return errHangs
	})
	return found
}

// traffic is a load balancer that knows only /readyz, with HAProxy's stock intervals, and its client. It has no fallback.
// Each failed request fails the test, and so do more than most gateways that are out at once.
func (s *farm) traffic(most int) {
	t := s.b.t
	const checkEvery, fall, rise = 2, 3, 2
	streak, out := map[*node]int{}, map[*node]bool{}
	check := func(n *node) {
		_, err := s.call(http.MethodGet, n, ":7947/readyz", "")
		if streak[n]++; out[n] == (err != nil) {
			streak[n] = 0
		}
		if out[n] && streak[n] == rise || !out[n] && streak[n] == fall {
			out[n], streak[n] = !out[n], 0
			t.Logf("%s: %s is in the balancer: %v (%v)", time.Now().Format(time.TimeOnly), n.name, !out[n], err)
		}
	}

	requests := 0
	stop := periodic.InBackground(context.Background(), func(ctx context.Context) {
		for second := 0; await.For(ctx, time.Second) == nil && !t.Failed(); second++ {
			for _, n := range s.nodes {
				if second%checkEvery == 0 {
					check(n)
				}
			}
			in := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return out[n] })
			if len(s.nodes)-len(in) > most {
				t.Errorf("only %d gateways are in the balancer", len(in))
			}
			for _, n := range in {
				requests++
				if _, err := s.call(http.MethodGet, n, carbonPort+"/files/"+pingAPI, ""); err != nil {
					t.Errorf("a request has failed: %v", err)
				}
			}
		}
	})
	t.Cleanup(func() {
		stop()
		t.Logf("%d requests", requests)
	})
}

// release changes, adds and deletes APIs in both trees, and requires that all gateways run that when `wait` ends.
func (s *farm) release(n *node, number int) {
	b := s.b
	b.t.Helper()
	added, deleted := fmt.Sprintf("server/%snew%d.xml", apis, number), fmt.Sprintf("server/%snew%d.xml", apis, number-1)
	disk := &carbonDisk{home: s.units[n].home}
	for _, file := range []string{pingAPI, tenantAPI, added} {
		s.serves[file] = api(file, edition(number))
		b.check(withinAsGateway(time.Minute, func() error { return os.WriteFile(disk.file(file), []byte(s.serves[file]), 0o644) }))
	}
	delete(s.serves, deleted)
	b.check(withinAsGateway(time.Minute, func() error { return os.RemoveAll(disk.file(deleted)) }))

	n.must("wait", "--timeout", "5m")
	b.check(s.allServe())
	for _, other := range s.nodes {
		if _, err := s.call(http.MethodGet, other, carbonPort+"/files/"+deleted, ""); err == nil {
			b.t.Errorf("%s still serves %s", other.name, deleted)
		}
	}
}

// requireJobs checks what systemd has done with the gateway of a node since the last call.
func (s *farm) requireJobs(n *node, allowed ...string) {
	s.b.t.Helper()
	if jobs := s.units[n].history(); !slices.Contains(allowed, jobs) {
		s.b.t.Errorf("%s's gateway has had the jobs %q, want one of %q", n.name, jobs, allowed)
	}
}
