package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// This file gives nodes a gateway that reads its files only when `apply` tells it to. Its check refuses
// the word TYPO, and it is unhealthy while it has loaded the word SICK.

// gatewayFile is where the gateway of a node keeps what it has loaded. While a file of that name
// with ".broken" exists, a reload fails.
func (n *node) gatewayFile() string { return filepath.Join(filepath.Dir(n.data), n.name+".loaded") }

// attachGateway gives the node the hooks and further lines of the tree's settings, and restarts it.
func (n *node) attachGateway(more string) {
	n.t.Helper()
	reload := n.gatewayFile() + ".sh"
	writeScript(n.t, reload, fmt.Sprintf(`#!/bin/sh
sleep 0.2 # a reload takes time, and dies with the daemon
kill -0 $PPID && test ! -e %[1]s.broken && cat ./*.conf >%[1]s.$$ && mv %[1]s.$$ %[1]s
`, n.gatewayFile()))
	n.hooks(fmt.Sprintf(`{check: "sh -c '! grep -r TYPO {dir}'", apply: %s, `+
		`health: "sh -c '! grep SICK %s'", health_within: 2s, timeout: 1m}%s`,
		reload, n.gatewayFile(), more))
}

// loaded returns the configuration that the gateway runs.
func (n *node) loaded() string {
	b, _ := os.ReadFile(n.gatewayFile()) // empty before the first reload
	return string(b)
}

// configuration returns what a reload would load now.
func (n *node) configuration() (text string) {
	files, _ := filepath.Glob(filepath.Join(n.tree, "*.conf"))
	for _, f := range files {
		b, _ := os.ReadFile(f) // a file that has vanished makes the result differ
		text += string(b)
	}
	return text
}

func requireLoaded(t *testing.T, want string, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		if got := n.loaded(); got != want {
			t.Fatalf("the gateway of %s runs %q, want %q", n.name, got, want)
		}
	}
}

func containsText(text, want string) error {
	if !strings.Contains(text, want) {
		return fmt.Errorf("%q is not in %q", want, text)
	}
	return nil
}
