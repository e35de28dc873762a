package vcluster

import (
	"os"
	"path/filepath"
	"strings"
)

// Uninstall stops the gateway, and removes its directory.
func (n *Node) Uninstall() {
	n.Gateway.Stop()
	n.c.check(n.Machine.Edit(func() error { return os.RemoveAll(filepath.Join(n.Machine.Dir, n.Gateway.home)) }))
}

// Install unpacks the gateway, and does not start it. The version may be empty for that of the last time.
func (n *Node) Install(version string) {
	if version != "" {
		n.Gateway.version = version
	}
	for tree := range n.trees() {
		n.c.check(n.Machine.Edit(func() error { return os.MkdirAll(n.Path(tree), 0o755) }))
	}
	words := strings.NewReplacer(diskWord, n.Machine.Dir, versionWord, n.Gateway.version)
	for name, text := range n.Gateway.stock {
		n.c.check(n.Machine.WriteFile(filepath.Join(n.Machine.Dir, name), []byte(words.Replace(text))))
	}
}

// Version returns the version of the gateway that was installed last.
func (g *Gateway) Version() string { return g.version }
