package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
)

func TestGatewayWritesOrdinarySettings(t *testing.T) {
	home, data := t.TempDir(), filepath.Join(t.TempDir(), "data")
	server, tenants := filepath.Join(home, "repository/deployment/server"), filepath.Join(home, "repository/tenants")
	if err := os.MkdirAll(server+"/synapse-configs", 0o755); err != nil {
		t.Fatal(err)
	}
	const health = `sh -c 'echo "a: #b"'`
	flags := []string{"--data-dir", data, "--name", "gw1", "--listen", "127.0.0.1:7946", "--gateway", "wso2=" + home, "--health", health,
		"--tree", "apis=" + server + ",ignore=*.tmp"}
	for _, command := range [][]string{{"up", "--service"}, {"init", "--json"}, {"join", "127.0.0.1:1"}} {
		r := run(t, slices.Concat(command, flags, []string{"--dry-run"})...)
		_, dataErr := os.Stat(data)
		_, treeErr := os.Stat(tenants)
		if r.code != 0 || !strings.Contains(r.out, tenants) || !errors.Is(dataErr, os.ErrNotExist) || !errors.Is(treeErr, os.ErrNotExist) {
			t.Fatalf("%s --dry-run: %+v, %v, %v", command, r, dataErr, treeErr)
		}
	}
	if r := run(t, append([]string{"init"}, flags...)...); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	cfg, err := config.Load(data, config.Source{})
	if err != nil || len(cfg.Trees) != 2 {
		t.Fatalf("%+v, %v", cfg.Trees, err)
	}
	if got := cfg.Trees[0]; got.Name != "apis" || got.Preset != "wso2" || !slices.Contains(got.Ignore, "*.tmp") ||
		got.Hooks.Health != health {
		t.Errorf("the first tree is %+v", got)
	}
}
