package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/up"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/command/setup"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

func (s *secretTrial) putFiles(t *testing.T, files ...string) {
	for f := range slices.Chunk(files, 2) {
		path := s.path(f[0])
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(f[1]), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestJoinerPreviewsAndGetsHooks(t *testing.T) {
	s := newSecretTrial(t)
	soon := func(code int, words string, args ...string) {
		t.Helper()
		s.eventually(strings.Join(args, " "), func() error { return says(s.command(args...), code, words) })
	}
	s.putFiles(t, "gw1-tree/same", "1", "gw1-tree/differs", "1", "gw1-tree/d/new", "1")
	s.putFiles(t, "mine/same", "1", "mine/differs", "2", "mine/own", "")
	s.up()
	for _, file := range []string{"same", "differs", "d/new"} {
		soon(exitDone, "1", "cat", file)
	}
	cfg, err := config.Load(s.path("gw1"), config.Source{})
	if err != nil {
		t.Fatal(err)
	}
	name, token := cfg.Trees[0].Name, strings.TrimSpace(s.command("token").out)
	key := "trees." + name + "."
	join := []string{"join", s.addr, "--token", token, "--data-dir", s.path("gw2"), "--name", "gw2", "--observer",
		"--listen", daemontest.FreeAddr(t), "--tree", name + "=" + s.path("mine")}
	s.eventually("the dry run", func() error {
		return says(run(t, append(join, "--dry-run")...), exitDone,
			"held\n  replaced   differs\n  added      d/new\n  held       own\nnothing")
	})
	if _, err := os.Stat(s.path("gw2")); err == nil {
		t.Error("the dry run has made a data directory")
	}

	t.Log("doctor names the safeguards, and with them the cluster records the gateway")
	soon(exitDone, "now", "config", "set", key+"preset", "nginx", key+"hooks.apply", "true", key+"hooks.health", "true")
	soon(exitUsage, "", "config", "set", key+"hooks.apply", "systemctl", "reload", "nginx")
	_, adopt, _ := strings.Cut(s.command("doctor").out, "`gatesync config set trees.")
	adopt, _, _ = strings.Cut(adopt, " --data-dir")
	soon(exitDone, "author_first is true", strings.Fields("config set trees."+adopt)...)
	soon(exitDone, "gateway: nginx", "rules", "log")
	soon(exitDone, "", "rules", "set", "ignore+=*.tmp")
	finds := func(code string, want bool) {
		t.Helper()
		s.eventually(code, func() error {
			if out := s.command("status", "--json").out; out == "" || strings.Contains(out, code) != want {
				return errors.New(out)
			}
			return nil
		})
	}
	finds("hooks-missing", false)
	soon(exitDone, "", "config", "set", key+"hooks.apply", "", key+"hooks.health", "")
	finds("hooks-missing", true)
	soon(exitDone, "", "rules", "unset", "gateway")
	finds("hooks-missing", false)

	t.Log("a refused reload is a finding until one succeeds")
	good, err := os.ReadFile(config.Path(cfg.DataDir))
	if err != nil {
		t.Fatal(err)
	}
	for _, more := range []string{"no_such_key: 1\n", ""} {
		s.putFiles(t, "gw1/gatesync.yaml", string(good)+more)
		s.command("config", "reload")
		finds("settings-refused", more != "")
	}

	t.Log("a node of another cluster refuses the token, which is still valid")
	other := []string{"--data-dir", s.path("other"), "--listen", daemontest.FreeAddr(t), "--name", "other", "--tree", "t=" + s.path("t")}
	if err := errors.Join(says(run(t, append([]string{"init"}, other...)...), exitDone, "created"),
		says(run(t, append([]string{"up", s.addr, "--token", token}, other...)...), 1, "another cluster")); err != nil {
		t.Error(err)
	}
	s.eventually("the join", func() error { return says(run(t, join...), exitDone, "joined") })
}

func TestAddedGatewaysHaveSafeguards(t *testing.T) {
	a := &app{dataDir: filepath.Join(t.TempDir(), "data"), json: true}
	bare := t.TempDir()
	if r := run(t, "init", "--data-dir", a.dataDir, "--name", "gw1", "--listen", "127.0.0.1:7946", "--tree", "bare="+bare); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	for _, path := range []string{bare, t.TempDir()} {
		hooks := config.Hooks{Check: "'/a b/nginx' -c '{dir}/x y'", Apply: "true", Health: "true"}
		want := kinds.WithSafeguards(config.Tree{Name: "nginx", Path: path, Preset: "nginx", Hooks: hooks})
		for _, first := range []bool{true, false} {
			r := up.Request{Gateways: []setup.Request{{Kind: "nginx"}}, Plans: []setup.Plan{{Plan: kind.Plan{Trees: []config.Tree{want}}}}}
			due, _, err := r.Compare(datadir.Dir(a.dataDir), nil, nil, false)
			if err = errors.Join(err, up.Write(a.dataDir, due, false)); err != nil {
				t.Fatal(err)
			}
			cfg, err := a.load(nil)
			added := len(due) > 0
			if got := cfg.Trees[0]; err != nil || added != first || got.Hooks != want.Hooks || got.Rollout != want.Rollout {
				t.Fatalf("added %t: %+v, %v", added, got, err)
			}
		}
	}
}
