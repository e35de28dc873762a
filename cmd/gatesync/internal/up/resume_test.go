package up

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/transport"
)

func TestJoinerFollowsMostOfTheList(t *testing.T) {
	split := map[string][]string{"a": {"gw1"}, "b": {"gw2", "gw3"}}
	if got, waits := chooseCluster(split, 3); !slices.Equal(got, split["b"]) || waits != "" {
		t.Errorf("two of three: %v, %q", got, waits)
	}
	if got, waits := chooseCluster(split, 4); got != nil || !strings.Contains(waits, "cluster a answers at gw1") {
		t.Errorf("two of four: %v, %q", got, waits)
	}
	if got, waits := chooseCluster(map[string][]string{"a": {"gw1"}}, 5); len(got) != 1 || waits != "" {
		t.Errorf("the only cluster: %v, %q", got, waits)
	}
}

func TestResumeRefusesOnlyAClone(t *testing.T) {
	own, ownErr := transport.ParseSecret("production-0123456789abcdefghijklmnopqrstuv")
	other, otherErr := transport.ParseSecret("staging-0123456789abcdefghijklmnopqrstuvwxy")
	first, second := []string{"127.0.0.1:1", "127.0.0.2:1"}, []string{"127.0.0.3:1", "127.0.0.4:1"}
	cfg := config.Default()
	cfg.DataDir, cfg.Name, cfg.Listen, cfg.Advertise, cfg.Seeds = t.TempDir(), "gw1", first[0], first[0], first
	cfg.Trees = []config.Tree{{Name: "conf", Path: t.TempDir()}}
	if _, err := offline.InitWithSecret(t.Context(), cfg, own); errors.Join(err, ownErr, otherErr) != nil {
		t.Fatal(err, ownErr, otherErr)
	}
	resume := func(list []string, secret transport.Secret) error {
		cfg.Listen = list[0]
		return Resume(t.Context(), Options{Config: cfg, Members: list, Join: offline.JoinOptions{Secret: secret}, Progress: io.Discard})
	}
	if err := resume(first, other); err != nil {
		t.Errorf("another secret alone: %v", err)
	}
	run := func(seeds []string, secret transport.Secret) error {
		o := Options{Config: cfg, Join: offline.JoinOptions{Secret: secret}}
		o.Config.Seeds = seeds
		return CheckRun(t.Context(), o)
	}
	if err := errors.Join(run(first, other), run(second, own)); err != nil {
		t.Errorf("run with one change: %v", err)
	}
	if err := run(second, other); err == nil || !strings.Contains(err.Error(), "clone") {
		t.Errorf("run with other seeds and another secret: %v", err)
	}
	for range 2 {
		if err := resume(second, other); err == nil || !strings.Contains(err.Error(), "clone") {
			t.Errorf("another list and secret: %v", err)
		}
	}
	if err := resume(second, own); err != nil {
		t.Errorf("another list alone: %v", err)
	}
	if now, err := config.Load(cfg.DataDir, config.Source{}); err != nil || now.Advertise != second[0] || !slices.Equal(now.Seeds, second) {
		t.Errorf("advertise %s, seeds %v, %v", now.Advertise, now.Seeds, err)
	}
	if err := resume(second, other); err != nil {
		t.Errorf("another secret at a later start: %v", err)
	}
}
