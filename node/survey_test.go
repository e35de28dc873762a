package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/report/doctor"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
)

// A survey reports whether the other members see a directory under .gatesync, how far their clocks
// are off, and when their certificates end. It works with a running daemon and without.
//
//test:medium
func TestSurvey(t *testing.T) { vhost.Parallel(t, testSurvey) }

func testSurvey(t testing.TB) {
	a, b := newGateway(t, "gw1"), newGateway(t, "gw2")
	if _, err := offline.Init(t.Context(), a.cfg); err != nil {
		t.Fatal(err)
	}
	a.run()
	if err := b.join(a, a.token(time.Minute, 1)); err != nil {
		t.Fatal(err)
	}
	b.run()
	marked := filepath.Join(b.cfg.Trees[0].Path, ".gatesync")
	eventually(t, func() error { _, err := vfs.MarkerOf(b.cfg.Trees[0].Path); return err })
	const here, nowhere = "doctor-0123456789abcdef", "doctor-ffffffffffffffff"
	if err := os.MkdirAll(filepath.Join(marked, here), 0o755); err != nil {
		t.Fatal(err)
	}
	ask := func(nonce string) (*offline.Surveyed, doctor.Cluster) {
		t.Helper()
		s, err := offline.Survey(t.Context(), a.cfg)
		if err != nil {
			t.Fatal(err)
		}
		c := s.Ask(t.Context(), map[string]string{"server": nonce})
		if c.Err != "" || len(c.Members) != 1 || c.Name != "gw1" || !c.CertEnds.After(time.Now()) {
			t.Fatalf("%+v", c)
		}
		return s, c
	}
	check := func(running bool) {
		t.Helper()
		s, c := ask(here)
		m := c.Members[0]
		if m.Err != "" || !m.HasClock || m.Clock.Abs() > m.ClockErr+time.Second || !m.CertEnds.After(time.Now()) || m.Sights[0] != (doctor.Sight{Tree: "server", Has: true, Sees: true}) {
			t.Errorf("%+v", m)
		}
		if c.Running != running || (s.DaemonPID != 0) != running || s.DaemonHung || len(s.Damaged) > 0 {
			t.Errorf("running: %v; %+v; %+v", running, c, s)
		}
		if _, c := ask(nowhere); c.Members[0].Sights[0].Sees {
			t.Error("sees what is not there")
		}
		marker, err := vfs.MarkerOf(b.cfg.Trees[0].Path)
		if err != nil || s.JudgeMarker("server", marker) != nil {
			t.Errorf("the marker is the tree's: %v, %v", err, s.JudgeMarker("server", marker))
		}
		if err := s.JudgeMarker("server", []byte(`{"format":1,"cluster":"c-other"}`)); err == nil || !strings.Contains(err.Error(), "c-other") {
			t.Errorf("another's marker: %v", err)
		}
	}
	eventually(t, func() error {
		if _, c := ask(here); strings.HasSuffix(c.Members[0].Address, ":0") {
			return errors.New("where gw2 listens is not known yet")
		}
		return nil
	})
	check(true)
	a.stop()
	check(false)
	b.stop()
	if _, c := ask(here); c.Members[0].Err == "" {
		t.Errorf("%+v", c.Members[0])
	}
	for _, part := range []string{"raft", "tls"} {
		part = filepath.Join(a.cfg.DataDir, part)
		if err := os.Rename(part, part+".away"); err != nil {
			t.Fatal(err)
		}
	}
	lacking, err := offline.Survey(t.Context(), a.cfg)
	if err != nil || len(lacking.Damaged) != 2 || !strings.Contains(lacking.Damaged[0], "lacks raft") || !strings.Contains(lacking.Damaged[1], "lacks tls") {
		t.Errorf("without log and keys: %+v, %v", lacking, err)
	}
	if _, err := offline.Survey(t.Context(), config.Config{DataDir: t.TempDir()}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a directory without a node: %v", err)
	}
}
