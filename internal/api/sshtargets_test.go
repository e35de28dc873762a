package api

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
)

// An upgraded node keeps the ssh targets that the cluster already has, and lists them in its
// settings. It allows later ones only if they were added on this node.
func TestSSHTargetsAfterAnUpgrade(t *testing.T) {
	dir := t.TempDir()
	open := func() *SSHTargets {
		t.Helper()
		b, err := os.ReadFile(config.Path(dir))
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := config.Parse(b)
		if err != nil {
			t.Fatal(err)
		}
		cfg.DataDir = dir
		return NewSSHTargets(cfg, slog.New(slog.DiscardHandler))
	}
	if err := os.WriteFile(config.Path(dir), []byte("name: gw1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	inLog := []cluster.Target{{Name: "a", Address: "ssh://gw8/x"}, {Name: "b", Address: "gw9:7950"}, {Name: "c", Address: "ssh://gw9/y", RemoteBinary: "./gatesync"}}
	targets := func() []cluster.Target { return inLog }
	s := open()
	if err := s.add("ssh://gw7/z"); err == nil || s.Allows("ssh://gw8/x") {
		t.Errorf("before the log was read: %v", err)
	}
	if !s.Settled(targets) {
		t.Error("not settled")
	}
	inLog = append(inLog, cluster.Target{Name: "d", Address: "ssh://gw6/evil"})
	for _, s := range []*SSHTargets{s, open()} { // also after a restart
		s.Settled(targets)
		for entry, want := range map[string]bool{
			"ssh://gw8/x": true, "ssh://gw9/y#./gatesync": true, "ssh://gw9/y": false, "ssh://gw8/x#sh": false, "ssh://gw6/evil": false, "": false,
		} {
			if got := s.Allows(entry); got != want {
				t.Errorf("%q is allowed: %v", entry, got)
			}
		}
	}
	if err := s.add("ssh://gw7/z"); err != nil || !s.Allows("ssh://gw7/z") || !open().Allows("ssh://gw7/z") {
		t.Errorf("a target that was added here: %v", err)
	}
	// If the cluster has none, the settings stay as they are. Yet later targets are not taken for
	// old ones.
	if err := os.WriteFile(config.Path(dir), []byte("name: gw1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	open().Settled(func() []cluster.Target { return nil })
	if s := open(); s.Settled(targets) && s.Allows("ssh://gw8/x") {
		t.Error("a later target is allowed after a restart")
	}
	if b, err := os.ReadFile(config.Path(dir)); err != nil || string(b) != "name: gw1\n" {
		t.Errorf("%v:\n%s", err, b)
	}
}

// A list in a file of its own holds, and moves into the settings at the next start.
func TestSSHTargetsMoveFromTheirOwnFile(t *testing.T) {
	const settings = "name: gw1\n"
	dir := datadir.Dir(t.TempDir())
	write := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	inLog := []cluster.Target{{Name: "a", Address: "ssh://gw8/x"}}
	targets := func() []cluster.Target { return inLog }
	start := func() *SSHTargets {
		s := NewSSHTargets(config.Config{DataDir: string(dir)}, slog.New(slog.DiscardHandler))
		s.Settled(targets)
		return s
	}
	file := config.Path(string(dir))
	read := func() string {
		t.Helper()
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	write(file, settings)
	if err := dir.WriteSSHTargets([]string{"ssh://gw7/z"}); err != nil {
		t.Fatal(err)
	}
	s := start()
	if !slices.Equal(s.listed, []string{"ssh://gw7/z"}) {
		t.Errorf("%q are allowed", s.listed)
	}
	if _, err := dir.ReadSSHTargets(); !errors.Is(err, fs.ErrNotExist) ||
		!strings.HasSuffix(read(), "ssh_targets:\n  - ssh://gw7/z\n") {
		t.Errorf("after the start: %v\n%s", err, read())
	}

	write(file, settings+"ssh_targets: []\n") // after the daemon has read its settings
	start()
	if read() != settings+"ssh_targets: []\n" {
		t.Errorf("the operator's own list became\n%s", read())
	}

	write(dir.SSHTargetsPath(), "{")
	if s = start(); len(s.listed) > 0 {
		t.Errorf("a damaged list allows %q", s.listed)
	}
}
