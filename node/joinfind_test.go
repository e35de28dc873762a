package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
)

// A node needs an address and a token to join. It finds the rest in the cluster.
func TestAJoinerFindsTreesAndAFreeName(t *testing.T) {
	vhost.Parallel(t, testAJoinerFindsTreesAndAFreeName)
}

func testAJoinerFindsTreesAndAFreeName(t testing.TB) {
	first, second := newGateway(t, "gw"), newGateway(t, "gw")
	// Both nodes have the same path, as on two machines. Before the second one joins, the link is
	// changed to lead to another directory.
	place := first.cfg.Trees[0].Path
	first.cfg.Trees[0].Path = filepath.Join(t.TempDir(), "conf")
	if err := os.Mkdir(place, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(place, first.cfg.Trees[0].Path); err != nil {
		t.Fatal(err)
	}
	first.cfg.Trees[0].Preset = "nginx"
	if _, err := offline.Init(t.Context(), first.cfg); err != nil {
		t.Fatal(err)
	}
	first.write("nginx.conf", "x") // with a file in its tree, the first node does not move into an empty directory
	first.run()
	eventually(t, func() error {
		st, err := first.status()
		if err == nil && (st.Revision == 0 || len(st.Trees) == 0 || st.Trees[0].Applied < st.Revision) {
			err = errors.New("the file is not committed")
		}
		return err
	})
	second.cfg.Trees = nil
	o := offline.JoinOptions{Via: first.address(), Token: first.token(time.Minute, 1), Version: "test", FindTrees: true, FindName: true}

	_, err := offline.Join(t.Context(), second.cfg, o)
	if err == nil || !strings.Contains(err.Error(), "If another node of this machine uses it, name another directory there") {
		t.Fatalf("it would share the directory of the first node: %v", err)
	}

	other := t.TempDir()
	if err := os.Remove(first.cfg.Trees[0].Path); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(other, first.cfg.Trees[0].Path); err != nil {
		t.Fatal(err)
	}
	made, err := offline.Join(t.Context(), second.cfg, o) // with the same token
	if err != nil {
		t.Fatal(err)
	}
	if made.Name != "gw-2" || len(made.Found) != 1 || made.Found[0] != (offline.FoundTree{Name: "server", Path: first.cfg.Trees[0].Path}) {
		t.Errorf("made %+v", made)
	}
	cfg, err := config.Load(second.cfg.DataDir, config.Source{})
	if err != nil {
		t.Fatal(err)
	}
	if len(cfg.Trees) != 1 || cfg.Trees[0].Path != first.cfg.Trees[0].Path || cfg.Trees[0].Preset != "nginx" || cfg.Name != "gw-2" {
		t.Errorf("settings %+v", cfg)
	}

	// The token was used up, so it tells others nothing about the cluster.
	third := newGateway(t, "gw3")
	if _, err := offline.Join(t.Context(), third.cfg, o); err == nil || !strings.Contains(err.Error(), "the token was used up") {
		t.Errorf("a used token: %v", err)
	}
}
