package integration

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// serviceCapabilities are those of dist/gatesync.service, as setpriv writes them.
const serviceCapabilities = "+chown,+dac_override,+fowner,+lease"

// A daemon with a user of its own and the capabilities of the systemd unit keeps the
// files of a gateway that runs as another user. They stay the gateway's own.
func TestDaemonWithAUserOfItsOwn(t *testing.T) {
	t.Parallel()
	needRoot(t, "util-linux:setpriv")
	const daemon, gateway = 61001, 61002
	c := emptyCluster(t)
	// So far, only root may enter these directories.
	for _, dir := range []string{c.dir, filepath.Dir(gatesync)} {
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	c.place = func(n *node) {
		n.enter = []string{
			"setpriv", "--reuid", strconv.Itoa(daemon), "--regid", strconv.Itoa(daemon), "--clear-groups", "--no-new-privs", "--pdeathsig", "KILL",
			"--bounding-set", "-all," + serviceCapabilities, "--inh-caps", serviceCapabilities, "--ambient-caps", serviceCapabilities,
		}
		for dir, user := range map[string]int{n.data: daemon, n.tree: gateway} {
			if err := os.MkdirAll(dir, 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.Chown(dir, user, user); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.boot(3)
	from, to := c.nodes[0], c.nodes[1]
	write := func(n *node, name, content string, mode os.FileMode) {
		t.Helper()
		path := filepath.Join(n.tree, name)
		if err := os.WriteFile(path, []byte(content), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chown(path, gateway, gateway); err != nil {
			t.Fatal(err)
		}
	}
	arrives := func(n *node, name, content string, mode os.FileMode) {
		t.Helper()
		path := filepath.Join(n.tree, name)
		eventually(t, 30*time.Second, n.name+" has "+name, func() error { return checkFile(n.tree, name, content) })
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if uid := info.Sys().(*syscall.Stat_t).Uid; uid != gateway || info.Mode().Perm() != mode {
			t.Errorf("%s on %s belongs to user %d with mode %v, want user %d and mode %v", name, n.name, uid, info.Mode().Perm(), gateway, mode)
		}
	}
	write(from, "key.pem", "first", 0o640)
	arrives(to, "key.pem", "first", 0o640)
	write(to, "key.pem", "second", 0o640)
	arrives(from, "key.pem", "second", 0o640)
}
