package nfs

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"
)

// host is a machine that mounts directories of the server.
type host struct {
	b      *bed
	name   string // gw1, …
	number int
	locks  bool // the programs for NFSv3 locks run
}

func newHost(b *bed, number int) *host {
	b.t.Helper()
	h := &host{b: b, name: fmt.Sprintf("gw%d", number), number: number}
	ns, uts, cable := h.name, "/run/uts-"+h.name, h.cable()
	b.must("ip", "netns", "add", ns)
	b.check(os.WriteFile(uts, nil, 0o644))
	// An NFSv4 client identifies itself by the name of its host.
	b.must("unshare", "--uts="+uts, "hostname", h.name)
	b.must("ip", "link", "add", cable, "type", "veth", "peer", "name", "eth0", "netns", ns)
	b.must("ip", "link", "set", cable, "master", "br0", "up")
	b.must("ip", "-n", ns, "addr", "add", h.addr()+"/24", "dev", "eth0")
	b.must("ip", "-n", ns, "link", "set", "eth0", "up")
	b.must("ip", "-n", ns, "link", "set", "lo", "up")
	return h
}

func (h *host) addr() string  { return fmt.Sprintf("10.99.0.%d", h.number) }
func (h *host) cable() string { return "cable-" + h.name }

// command prepares a command that runs on the host. It does not use `ip netns exec`, which
// would hide later mounts.
func (h *host) command(words ...string) *exec.Cmd {
	line := append([]string{"--net=/run/netns/" + h.name, "--uts=/run/uts-" + h.name, "--"}, words...)
	return exec.Command("nsenter", line...)
}

func (h *host) must(words ...string) string {
	h.b.t.Helper()
	out, err := h.run(words...)
	h.b.check(err)
	return out
}

func (h *host) run(words ...string) (string, error) {
	out, err := h.command(words...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("on %s: %s: %w: %s", h.name, strings.Join(words, " "), err, strings.TrimSpace(string(out)))
	}
	return string(out), err
}

// pull disconnects the host from the switch, and plug connects it again.
func (h *host) pull() { h.b.t.Helper(); h.b.must("ip", "link", "set", h.cable(), "down") }
func (h *host) plug() { h.b.t.Helper(); h.b.must("ip", "link", "set", h.cable(), "up") }

// loseServer makes the host's packets to the file server vanish, and findServer ends that. The
// host still reaches the other hosts.
func (h *host) loseServer() {
	h.b.t.Helper()
	h.must("ip", "neigh", "replace", h.b.server.addr, "lladdr", "02:00:00:00:00:01", "dev", "eth0", "nud", "permanent")
}

func (h *host) findServer() {
	h.b.t.Helper()
	h.must("ip", "neigh", "del", h.b.server.addr, "dev", "eth0")
}

// netem delays, loses or damages packets to the host. The arguments are those of tc-netem(8).
// Without arguments it ends that.
func (h *host) netem(words ...string) {
	h.b.t.Helper()
	if len(words) == 0 {
		h.b.must("tc", "qdisc", "del", "dev", h.cable(), "root")
		return
	}
	h.b.must(append([]string{"tc", "qdisc", "replace", "dev", h.cable(), "root", "netem"}, words...)...)
}

// flavour is a set of mount options.
type flavour struct {
	name    string
	version string // of the protocol: 4.2, 3
	options string
}

// These are the four common sets. A soft mount returns EIO after three tries of a second, and
// a hard mount waits for ever.
var (
	v4hard = flavour{"v4.2-hard", "4.2", "hard"}
	v4soft = flavour{"v4.2-soft", "4.2", "soft,timeo=10,retrans=2"}
	v3hard = flavour{"v3-hard", "3", "hard"}
	v3soft = flavour{"v3-soft", "3", "soft,timeo=10,retrans=2"}
)

func flavours() []flavour { return []flavour{v4hard, v4soft, v3hard, v3soft} }

// mount is a directory of the server that a host has mounted.
type mount struct {
	host *host
	path string // where it is mounted
	name string // of the directory on the server
	flavour
}

// mount mounts a directory of the server at /mnt/HOST/NAME until the end of the test. See
// server.dir for the name; "" is the whole share. Additional options follow those of the
// flavour.
func (h *host) mount(name string, f flavour, more ...string) *mount {
	h.b.t.Helper()
	m := &mount{host: h, path: "/mnt/" + h.name + "/" + name, name: name, flavour: f}
	if len(more) > 0 {
		m.options += "," + strings.Join(more, ",")
	}
	m.again()
	h.b.t.Cleanup(m.gone)
	return m
}

// again mounts the directory once more, over the old mount, or at another path that the test
// has set in m.
func (m *mount) again() {
	m.host.b.t.Helper()
	m.host.b.check(os.MkdirAll(m.path, 0o755))
	source := m.host.b.server.addr + ":/" + m.name
	if m.version == "3" {
		source = m.host.b.server.addr + ":" + m.host.b.server.path(m.name)
		m.host.startLocks()
	}
	m.host.must("mount", "-t", "nfs", source, m.path, "-o", "vers="+m.version+",proto=tcp,"+m.options)
}

// unmount unmounts the directory. It fails with EBUSY while a process uses it.
func (m *mount) unmount() error { return unix.Unmount(m.path, 0) }

// detach unmounts the directory lazily. The path is empty at once, and open files stay open.
func (m *mount) detach() error { return unix.Unmount(m.path, unix.MNT_DETACH) }

// gone removes all mounts at the path. Calls that wait for the server end with an error. If
// the server is off for good, gone unmounts nothing, because NFSv4 would wait until it can
// return its delegations. The guest ends anyway.
func (m *mount) gone() {
	if m.host.b.server.off {
		return
	}
	var err error
	for range 10 {
		if err = unix.Unmount(m.path, unix.MNT_DETACH|unix.MNT_FORCE); err != nil {
			break
		}
	}
	if !errors.Is(err, unix.EINVAL) { // nothing is mounted there any more
		m.host.b.t.Errorf("unmount %s: %v", m.path, err)
	}
}

// startLocks starts the programs that an NFSv3 client needs for locks. rpcbind creates a
// socket in /run, so it gets its own /run.
func (h *host) startLocks() {
	h.b.t.Helper()
	if h.locks {
		return
	}
	h.locks = true
	h.must("unshare", "--mount", "sh", "-c", "mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib/nfs && "+
		"mkdir -p /run/rpcbind /var/lib/nfs/sm /var/lib/nfs/sm.bak && rpcbind && exec rpc.statd --no-notify")
}

// rpcs returns how many calls a mount has made to the server.
func (m *mount) rpcs() (count int) {
	m.host.b.t.Helper()
	for _, n := range m.calls() {
		count += n
	}
	return count
}

// calls returns the number of calls by operation.
func (m *mount) calls() map[string]int {
	m.host.b.t.Helper()
	b, err := os.ReadFile("/proc/self/mountstats")
	m.host.b.check(err)
	_, stats, found := strings.Cut(string(b), " mounted on "+m.path+" with fstype nfs")
	if !found {
		m.host.b.t.Fatalf("no mount at %s in\n%s", m.path, b)
	}
	stats, _, _ = strings.Cut(stats, "\ndevice ")
	_, ops, _ := strings.Cut(stats, "per-op statistics")
	count := map[string]int{}
	for line := range strings.Lines(ops) {
		var op string
		var n int
		if k, _ := fmt.Sscanf(line, " %s %d", &op, &n); k == 2 && n > 0 {
			count[strings.TrimSuffix(op, ":")] += n
		}
	}
	return count
}
