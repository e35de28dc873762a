package integration

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/testbed/tunnel"
)

// The members and observers of a site can only connect in certain ways, which are one port, an
// HTTP proxy, or NAT. The rules are set with nft in network namespaces.
func TestPromise_Available_OnePortProxyAndNAT(t *testing.T) {
	t.Parallel()
	c, h := newHostCluster(t, 3)
	first := c.nodes[0]
	first.waitNewestFormat()
	write(t, first.tree, "begin.xml", "begin\n")
	c.waitEqual(time.Minute)

	t.Run("one port", func(t *testing.T) {
		c.in(t)
		for _, n := range c.nodes {
			noOddSockets(t, n)
		}
	})

	// An observer whose host can reach only the proxy.
	t.Run("proxy", func(t *testing.T) {
		c.in(t)
		addr := hostAddr(1) + ":3128"
		p := newHostProxy(t, h.prefix+"1", addr, "gw:s3cret")
		f := c.add()
		h.nft(c.host(f), "add rule inet part i ct state established,related accept\nadd rule inet part i iif lo accept\nadd rule inet part i drop\n"+
			"add chain inet part o { type filter hook output priority 0; policy accept; }\nadd rule inet part o oif lo accept\nadd rule inet part o ip daddr "+hostAddr(1)+" tcp dport 3128 accept\nadd rule inet part o reject with tcp reset\n")
		join := append([]string{first.addr, "--token", first.token(), "--follower"}, c.joinFlags(f)...)
		if a := f.ask("join", join...); a.code != 1 || !strings.Contains(a.stderr, "refused") {
			t.Fatalf("without the proxy: exit code %d: %s", a.code, a.stderr)
		}
		f.vars = append(f.vars, "HTTPS_PROXY=http://"+addr)
		if a := f.ask("join", join...); a.code != 1 || !strings.Contains(a.stderr, "407") || !strings.Contains(a.stderr, "NO_PROXY") {
			t.Fatalf("without a password: exit code %d: %s", a.code, a.stderr)
		}
		f.vars = append(f.vars, "HTTPS_PROXY=http://gw:s3cret@"+addr)
		f.must("join", join...)
		f.start()
		c.requireReplicates(f, "proxy")
		out := f.mustWithLeader("status")
		if !strings.Contains(out, "through the proxy http://"+addr) || strings.Contains(out, "s3cret") {
			t.Errorf("status says\n%s", out)
		}
		if log := f.logTail(1000); strings.Count(log, "through the HTTP proxy") != 1 || strings.Contains(log, "s3cret") {
			t.Errorf("the log says %d times that there is a proxy, or shows its password", strings.Count(log, "through the HTTP proxy"))
		}
		if out := f.mustWithLeader("doctor"); !strings.Contains(out, "proxy http://"+addr) {
			t.Errorf("doctor does not name the proxy:\n%s", out)
		}
		withProxy := f.vars
		f.vars = slices.DeleteFunc(slices.Clone(f.vars), func(v string) bool { return strings.HasPrefix(v, "HTTPS_PROXY=") }) // as under sudo
		c.requireHealthy(f)
		f.vars = withProxy
		c.pushFrom(f)

		// The proxy begins to refuse connections. The log of the observer says so, and replication
		// continues when the proxy accepts them again.
		p.refuses.Store(true)
		write(t, first.tree, "while-refused.xml", "later")
		f.term()
		f.launch()
		eventually(t, 30*time.Second, "it is said that the proxy refuses", func() error {
			if log := f.logTail(1000); !strings.Contains(log, "403") {
				return fmt.Errorf("the log does not say so")
			}
			return nil
		})
		p.refuses.Store(false)
		f.answers()
		eventually(t, time.Minute, "it goes on", func() error { return checkFile(f.tree, "while-refused.xml", "later") })

		f.term() // its proxy ends with this subtest
		eventually(t, time.Minute, "the observer is removed", func() error {
			if a := first.ask("remove", f.name); a.code != 0 {
				return fmt.Errorf("%+v", a)
			}
			return nil
		})
	})

	// A link-local address works only with its zone.
	t.Run("link-local", func(t *testing.T) {
		c.in(t)
		out, err := sh("ip", "-n", h.prefix+"2", "-6", "-o", "addr", "show", "dev", "eth0", "scope", "link")
		local, _, _ := strings.Cut(strings.TrimSpace(after(out, "inet6")), "/")
		if err != nil || local == "" {
			t.Skipf("needs IPv6 in network namespaces: %v %s", err, out)
		}
		c.push(first, c.nodes[1], "[::]:7951", "["+local+"%eth0]:7951")
	})

	// An observer in a private network, behind a router with NAT.
	t.Run("NAT", func(t *testing.T) {
		c.in(t)
		f := c.add()
		h.behindNAT(c.host(f), f)
		c.admit(f, "--observer")
		c.requireReplicates(f, "NAT")
		c.requireHealthy(f)
		c.pushFrom(f)
		noOddSockets(t, f)
	})
}

// requireHealthy expects that doctor finds no problem on the voters and on an observer.
func (c *cluster) requireHealthy(observer *node) {
	c.t.Helper()
	for _, n := range append(slices.Clone(c.nodes[:3]), observer) {
		n.mustWithLeader("doctor")
	}
}

// requireReplicates writes a file on an observer and one on a member, and waits until both have both.
func (c *cluster) requireReplicates(f *node, what string) {
	c.t.Helper()
	eventually(c.t, time.Minute, "what was there comes", func() error { return checkFile(f.tree, "begin.xml", "begin\n") })
	write(c.t, f.tree, "from-"+what+".xml", "from behind")
	write(c.t, c.nodes[1].tree, "to-"+what+".xml", "from outside")
	for _, n := range append(c.nodes[:3:3], f) {
		eventually(c.t, time.Minute, "both stand on "+n.name, func() error {
			if err := checkFile(n.tree, "from-"+what+".xml", "from behind"); err != nil {
				return err
			}
			return checkFile(n.tree, "to-"+what+".xml", "from outside")
		})
	}
	f.waits()
	c.nodes[0].waits()
}

// after returns the part of a text behind a word.
func after(text, word string) string {
	_, rest, _ := strings.Cut(text, word)
	return rest
}

// pushFrom pushes from a node to a receiver on the second host of the cluster.
func (c *cluster) pushFrom(f *node) {
	c.t.Helper()
	c.push(f, c.nodes[1], hostAddr(2)+":7950", hostAddr(2)+":7950")
}

// push pushes from a node to a receiver on the host of another node.
func (c *cluster) push(f, there *node, listen, to string) {
	c.t.Helper()
	b := newPushBed(c.t)
	r := b.receive(append(slices.Clone(there.enter), gatesync), listen, "--tree", "server="+b.dst)
	defer r.stop()
	token := filepath.Join(c.t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(r.token+"\n"), 0o600); err != nil {
		c.t.Fatal(err)
	}
	f.must("push", to, "--token-file", token)
	if err := checkFile(b.dst, "begin.xml", "begin\n"); err != nil {
		c.t.Error(err)
	}
}

// noOddSockets waits until sockets finds nothing. Connections that are being closed disappear
// by themselves.
func noOddSockets(t *testing.T, n *node) {
	t.Helper()
	eventually(t, 30*time.Second, n.name+" has no sockets but its own", func() error {
		if odd := sockets(t, n); len(odd) > 0 {
			return fmt.Errorf("%s", strings.Join(odd, "\n"))
		}
		return nil
	})
}

// sockets returns the listeners and connections of a node's host that use neither the port for
// other nodes nor HTTP on the loopback.
func sockets(t testing.TB, n *node) (odd []string) {
	t.Helper()
	for _, proto := range []string{"tcp", "tcp6", "udp", "udp6", "udplite", "raw", "raw6", "sctp"} {
		enter := append(slices.Clone(n.enter), "sh", "-c", "cat /proc/net/"+proto+" 2>/dev/null || true")
		out, err := sh(enter...)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(out) {
			f := strings.Fields(line)
			if len(f) < 4 || !strings.HasSuffix(f[0], ":") {
				continue
			}
			if f[3] == "06" || strings.HasPrefix(proto, "tcp") && (portIn(f[1]) == 7946 || portIn(f[2]) == 7946) {
				continue // the port for other nodes, or a closed connection
			}
			if strings.HasPrefix(proto, "tcp") && portIn(f[1]) == 7947 && strings.HasPrefix(f[1], "0100007F:") {
				continue
			}
			odd = append(odd, proto+": "+strings.TrimSpace(line))
		}
	}
	return odd
}

// portIn returns the port of an address in the format of /proc/net.
func portIn(addr string) uint64 {
	_, port, _ := strings.Cut(addr, ":")
	n, _ := strconv.ParseUint(port, 16, 16)
	return n
}

// behindNAT moves a node into a private network behind its host. The host becomes a router with
// NAT that refuses connections from outside.
func (h *hosts) behindNAT(host int, n *node) {
	h.t.Helper()
	router := h.prefix + strconv.Itoa(host)
	inner := router + "-nat"
	h.ip("netns", "add", inner)
	h.t.Cleanup(func() { n.stop(); h.ip("netns", "del", inner) })
	h.ip("-n", router, "link", "add", "nat0", "type", "veth", "peer", "name", "eth0", "netns", inner)
	h.ip("-n", router, "addr", "add", "192.168.77.1/24", "dev", "nat0")
	h.ip("-n", router, "link", "set", "nat0", "up")
	h.ip("-n", inner, "addr", "add", "192.168.77.2/24", "dev", "eth0")
	h.ip("-n", inner, "link", "set", "eth0", "up")
	h.ip("-n", inner, "link", "set", "lo", "up")
	h.ip("-n", inner, "route", "add", "default", "via", "192.168.77.1")
	if out, err := sh("nsenter", "--net=/run/netns/"+router, "--", "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward"); err != nil {
		h.t.Skipf("needs a kernel whose network namespaces can forward (a container has to be privileged): %v %s", err, out)
	}
	h.nft(host, "add table ip nat\nadd chain ip nat post { type nat hook postrouting priority 100; }\nadd rule ip nat post oifname eth0 masquerade\n"+
		"add chain inet part f { type filter hook forward priority 0; policy drop; }\nadd rule inet part f ct state established,related accept\nadd rule inet part f iifname nat0 accept\n")
	n.enter = []string{"nsenter", "--net=/run/netns/" + inner, "--"}
	n.addr = "192.168.77.2:7946"
}

// inHost runs fn in a network namespace, so that its sockets belong there. It then returns the
// thread to the old namespace instead of ending it, because the daemons that the thread has
// started would end with it.
func inHost(ns string, fn func()) error {
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	defer home.Close()
	f, err := os.Open("/run/netns/" + ns)
	if err == nil {
		err = unix.Setns(int(f.Fd()), unix.CLONE_NEWNET)
		_ = f.Close()
	}
	if err == nil {
		fn()
		err = unix.Setns(int(home.Fd()), unix.CLONE_NEWNET)
	}
	if err == nil {
		runtime.UnlockOSThread() // after an error, the thread must not be reused
	}
	return err
}

// hostProxy is an HTTP proxy on a host.
type hostProxy struct {
	tunnel.Proxy
	refuses atomic.Bool
}

// newHostProxy listens in a namespace until the test ends.
func newHostProxy(t testing.TB, host, addr, auth string) *hostProxy {
	t.Helper()
	p := &hostProxy{}
	p.Auth = auth
	p.Instead = func() string {
		if p.refuses.Load() {
			return "HTTP/1.1 403 Forbidden\r\n\r\n"
		}
		return ""
	}
	p.Dial = func(hostport string) (c net.Conn, err error) {
		if there := inHost(host, func() { c, err = net.DialTimeout("tcp", hostport, 5*time.Second) }); there != nil {
			return nil, there
		}
		return c, err
	}
	var l net.Listener
	var lerr error
	if err := inHost(host, func() { l, lerr = net.Listen("tcp", addr) }); err != nil || lerr != nil {
		t.Fatal(err, lerr)
	}
	p.Serve(t, l)
	return p
}
