package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/config/setting"
)

func TestSettingsChangeWhileTheNodeRuns(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, "gatesync.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("name: gw1\nvoters: 3\nhttp_token: correct horse battery\n")
	load := func() (config.Config, []config.Setting, error) { return config.Explain(dir, config.Source{}) }
	cfg, _, err := load()
	if err != nil {
		t.Fatal(err)
	}
	told := config.Config{}
	s := newSettings(cfg, load)
	s.follow(func(c config.Config) { told = c })

	write("name: gw1\nvoters: 5\nhttp_token: another secret\nready: {max_lag: 5 minutes}\nscan_interval: 2m\n")
	r, err := s.report(false)
	if err != nil || len(r.Waiting) != 4 || !slices.Equal(r.Restart, []string{"scan_interval"}) || s.current().Voters != 3 {
		t.Errorf("a look: %+v %v", r, err)
	}
	r, err = s.report(true)
	if err != nil || !slices.Equal(r.Applied, []string{"http_token", "ready.max_lag", "voters"}) || !slices.Equal(r.Waiting, []string{"scan_interval"}) {
		t.Errorf("a reload: %+v %v", r, err)
	}
	now := s.current()
	if now.Voters != 5 || now.Ready.MaxLag.Std() != 5*time.Minute || now.Scan.Std() != time.Minute || told.HTTPToken != "another secret" {
		t.Errorf("%+v", now)
	}

	write("name: gw1\nvoters: 4\n")
	var wrong *config.ValueError
	if _, err := s.report(true); !errors.As(err, &wrong) || s.current().Voters != 5 {
		t.Errorf("a file with a fault: %v, %d voters", err, s.current().Voters)
	}
}

// A reload applies exactly the settings that are listed as reloadable.
func TestReloadableKeysAreTakenOver(t *testing.T) {
	t.Parallel()
	values := map[string]string{
		"http_token": "correct horse battery", "limit": "5MB/s", "voters": "3", "members_max": "9", "reap_after": "1h",
		"leave_on_stop": "true", "forget_after": "2h", "history.keep": "5d", "history.revisions": "500",
		"ready.max_lag": "9s", "ready.without_quorum": "drain", "log.level": "debug",
		"guard.max_delete.count": "7", "guard.max_delete.percent": "70", "notify": "http://127.0.0.1:1/", "notify_after": "7m",
		"http_token_always": "true",
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "gatesync.yaml"), []byte("name: gw1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	load := func() (config.Config, []config.Setting, error) { return config.Explain(dir, config.Source{}) }
	cfg, all, err := load()
	if err != nil {
		t.Fatal(err)
	}
	s := newSettings(cfg, load)
	for _, k := range all {
		if value, ok := values[k.Key]; ok == setting.NeedsRestart(k.Key) {
			t.Errorf("%s: reloadable is %t", k.Key, !ok)
		} else if ok {
			if err := config.Set(dir, k.Key, value); err != nil {
				t.Fatal(err)
			}
		}
	}
	if r, err := s.report(true); err != nil || len(r.Applied) != len(values) {
		t.Fatalf("%+v %v", r, err)
	}
	if want, _, err := load(); err != nil || !sameSettings(s.current(), want) {
		t.Errorf("%+v, want %+v (%v)", s.current(), want, err)
	}
}

func sameSettings(a, b config.Config) bool {
	x, err := a.Text()
	y, err2 := b.Text()
	return errors.Join(err, err2) == nil && string(x) == string(y) && a.Log == b.Log
}
