package virtual

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

// nameUser gives a path an access list in which a named user may read, and the group may do nothing.
func nameUser(path string, user byte) error {
	acl := []byte{2, 0, 0, 0}
	for _, e := range [][2]byte{{0x01, 7}, {0x02, 4}, {0x04, 0}, {0x10, 4}, {0x20, 0}} { // owner, user, group, mask, others
		acl = append(acl, e[0], 0, e[1], 0, user, 0, 0, 0)
	}
	return unix.Setxattr(path, "system.posix_acl_access", acl, 0)
}

// Two nodes have different access lists, and the third has none.
//
//test:large replay
func TestChmodOfOnlyTheMaskIsReplicatedOnce(t *testing.T) {
	t.Parallel()
	vcluster.Run(t, func(t *testing.T, c *vcluster.Cluster) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("%v\n%s", err, c.Timeline)
			}
		}
		must(errors.Join(c.Form(vcluster.Plain, 3), c.AwaitReady()))
		nodes, names := c.Nodes(), []string{"files/d", "files/d/key"}
		edit := func(n *vcluster.Node, change func(path string) error) {
			for _, name := range names {
				must(n.Machine.Edit(func() error { return change(n.Path(name)) }))
			}
		}
		chmod := func(n *vcluster.Node, mode os.FileMode) {
			edit(n, func(path string) error { return os.Chmod(path, mode) })
		}
		expect := func(modes ...os.FileMode) {
			t.Helper()
			time.Sleep(15 * time.Second)
			before := nodes[0].Ask("log", "--json").Output
			for i, n := range nodes {
				if res := n.Run("resync"); res.Code != 0 || nodes[0].Ask("log", "--json").Output != before {
					must(fmt.Errorf("%s has not settled", n.Name))
				}
				for _, name := range names {
					st, err := os.Stat(n.Path(name))
					if must(err); st.Mode().Perm() != modes[i] {
						must(fmt.Errorf("%s on %s has mode %o, want %o", name, n.Name, st.Mode().Perm(), modes[i]))
					}
				}
			}
		}
		must(nodes[0].Write(names[1], "1"))
		chmod(nodes[0], 0o700)
		expect(0o700, 0o700, 0o700)
		for i, n := range nodes[:2] {
			edit(n, func(path string) error { return nameUser(path, byte(8+i)) })
		}
		expect(0o740, 0o740, 0o700)
		chmod(nodes[0], 0o700)
		expect(0o700, 0o700, 0o700)
		chmod(nodes[1], 0o750)
		expect(0o750, 0o750, 0o700)
		must(nodes[2].Write(names[1], "2"))
		expect(0o750, 0o750, 0o700)
		nodes[1].StopDaemon()
		chmod(nodes[1], 0o700)
		nodes[1].StartDaemon()
		expect(0o700, 0o700, 0o700)
	})
}
