package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/datadir"
)

// Without a .back file, a return to an earlier version is an edit on a manager. It is a refusal on a
// worker, and on an upgraded node until its settings name a role.
func TestGatewayRoles(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	first := c.add()
	first.opts = ",preset=wso2"
	first.must("init", c.joinFlags(first)...)
	first.start()
	second, worker := c.join(), c.join("--gateway-role", "worker")
	c.waitVoters(3)
	publish := func(n *node, version int) {
		t.Helper()
		write(t, n.tree, ordersXML, api(version))
		for _, o := range c.nodes {
			eventually(t, 20*time.Second, o.name+" has the version", func() error { return checkFile(o.tree, ordersXML, api(version)) })
		}
		n.waits()
	}
	asksForRole := func() bool { return strings.Contains(second.ask("doctor").stdout, "gateway_role") }

	const rendered = "synapse-configs/default/inbound-endpoints/SecureWebSocketInboundEndpoint.xml"
	second.waits()
	write(t, second.tree, rendered, "<inboundEndpoint/>")
	publish(first, 1)
	publish(first, 2)
	publish(second, 1)
	if _, err := os.Lstat(filepath.Join(first.tree, rendered)); !os.IsNotExist(err) {
		t.Errorf("a file that each node renders for itself was replicated: %v", err)
	}
	if asksForRole() {
		t.Error("the doctor asks a new node for its role")
	}
	write(t, worker.tree, ordersXML, printed(2))
	worker.waitRejected(1, "runs an earlier one")

	second.term()
	file, err := datadir.Dir(second.data).ReadNode()
	file.GatewayRole = "" // as an earlier version has written it
	if err := errors.Join(err, datadir.Dir(second.data).WriteNode(file)); err != nil {
		t.Fatal(err)
	}
	second.start()
	publish(first, 3)
	write(t, second.tree, ordersXML, api(1))
	second.waitRejected(1, "runs an earlier one")
	if !asksForRole() {
		t.Error("the doctor does not ask an upgraded node for its role")
	}
	second.must("config", "set", "gateway_role", "manager")
	second.term()
	second.start()
	publish(first, 4)
	publish(second, 1)
}

// While a node is stopped, its files and those of another node change in ways that lose nothing.
func TestConflictsThatAreNone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	online, offline := c.nodes[0], c.nodes[2]
	chmod := func(n *node, path string) {
		t.Helper()
		if err := os.Chmod(filepath.Join(n.tree, path), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, text := range []string{"first", "old"} {
		for _, path := range []string{"edited-offline", "edited-online", "set-back", "edited-twice"} {
			write(t, online.tree, path, text)
		}
		online.waits()
	}
	c.waitEqual(20 * time.Second)
	offline.term()
	write(t, offline.tree, "edited-offline", "new")
	chmod(online, "edited-offline")
	write(t, online.tree, "edited-online", "new")
	chmod(offline, "edited-online")
	write(t, offline.tree, "set-back", "first")
	write(t, online.tree, "set-back", "new")
	write(t, offline.tree, "edited-twice", "lost")
	write(t, online.tree, "edited-twice", "new")
	c.waitEqual(20 * time.Second)
	offline.start()
	c.waitEqual(20 * time.Second)
	for _, path := range []string{"edited-offline", "edited-online"} {
		eventually(t, 20*time.Second, path+" is merged", func() error {
			if st, err := os.Stat(filepath.Join(online.tree, path)); err != nil || st.Mode() != 0o600 {
				return fmt.Errorf("it is %v: %w", st, err)
			}
			return checkFile(online.tree, path, "new")
		})
	}
	if saved := offline.conflicts(); len(saved) != 1 || !strings.Contains(fmt.Sprint(saved), "edited-twice") {
		t.Errorf("saved as copies: %v", saved)
	}
}
