package integration

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// serviceCapabilities are those of dist/gatesync.service, as setpriv writes them.
const serviceCapabilities = "+chown,+dac_override,+dac_read_search,+fowner,+fsetid,+lease"

// runAsService gives the daemon of a new node a user of its own and the capabilities of the
// systemd unit. It creates the trees for the gateway's user.
func (c *cluster) runAsService(n *node, gateway int, trees ...string) {
	c.t.Helper()
	const daemon = 61001
	n.enter = []string{
		"setpriv", "--reuid", strconv.Itoa(daemon), "--regid", strconv.Itoa(daemon), "--clear-groups", "--no-new-privs", "--pdeathsig", "KILL",
		"--bounding-set", "-all," + serviceCapabilities, "--inh-caps", serviceCapabilities, "--ambient-caps", serviceCapabilities,
	}
	own := func(dir string, user int) error {
		return errors.Join(os.MkdirAll(filepath.Dir(dir), 0o755), os.Mkdir(dir, 0o700), os.Chown(dir, user, user))
	}
	// So far, only root may enter the first two directories.
	err := errors.Join(os.Chmod(c.dir, 0o755), letOthersEnter(filepath.Dir(gatesync)), own(n.data, daemon))
	for _, tree := range trees {
		err = errors.Join(err, own(tree, gateway))
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// A daemon with a user of its own and the capabilities of the systemd unit keeps the
// files of a gateway that runs as another user. They stay the gateway's own.
func TestDaemonWithAUserOfItsOwn(t *testing.T) {
	t.Parallel()
	needRoot(t, "util-linux:setpriv")
	const gateway = 61002
	c := emptyCluster(t)
	c.place = func(n *node) { c.runAsService(n, gateway, n.tree) }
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

// letOthersEnter keeps the other bits of a directory's mode, because GATESYNC_BIN may lie anywhere.
func letOthersEnter(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	return os.Chmod(dir, info.Mode()|0o011)
}
