package web_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gatesync/gatesync/internal/web"
	"github.com/gatesync/gatesync/node/status"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type fixedSource web.State

func (f fixedSource) State() web.State { return web.State(f) }

// Unready implements web.Source.
func (f fixedSource) Unready() []string {
	if f.Ready {
		return nil
	}
	return []string{"the first reason", "the second one"}
}

// Stuck implements web.Source.
func (f fixedSource) Stuck() []string {
	if f.Raft == "candidate" {
		return []string{"hello stands still for 3m0s"}
	}
	return nil
}

func get(t *testing.T, s web.State, path string) (int, string) {
	t.Helper()
	rec := httptest.NewRecorder()
	web.Handler(fixedSource(s)).ServeHTTP(rec, httptest.NewRequest(http.MethodGet, path, nil))
	return rec.Code, rec.Body.String()
}

func current() web.State {
	return web.State{
		Version: "v1", Node: "n-1", Name: "gw1", Revision: 12, Quorum: true, Ready: true, Raft: "follower",
		Trees:     []web.Tree{{Name: "server", Applied: 11, Lag: 2500 * time.Millisecond, Conflicts: 3, Held: 4}},
		Blobs:     web.Blobs{Count: 5, Bytes: 600, Disk: 700},
		Carriers:  []web.Carrier{{Name: "push", Whole: web.Moved{Sent: 8, SentWire: 8, Received: 9, ReceivedWire: 9}, Deltas: web.Moved{Sent: 100, SentWire: 3}}},
		Proposals: map[string]uint64{"committed": 6, "conflict": 1},
	}
}

func TestReadiness(t *testing.T) {
	for _, c := range []struct {
		path  string
		ready bool
		code  int
		text  string
	}{
		{"/readyz", true, 200, "ready\n"},
		{"/readyz", false, 503, "the first reason\nthe second one\n"},
		{"/healthz", false, 200, "ok\n"},
		{"/readyz", true, 200, "ready\nbut hello stands still for 3m0s\n"},
	} {
		s := current()
		s.Ready = c.ready
		if strings.Contains(c.text, "stands still") {
			s.Raft = "candidate"
		}
		if code, text := get(t, s, c.path); code != c.code || text != c.text {
			t.Errorf("%s: %d %q, want %d %q", c.path, code, text, c.code, c.text)
		}
	}
}

func TestMetrics(t *testing.T) {
	code, text := get(t, current(), "/metrics")
	if code != 200 {
		t.Fatalf("%d %s", code, text)
	}
	for _, want := range []string{
		`gatesync_build_info{name="gw1",node="n-1",version="v1"} 1`,
		"gatesync_revision 12",
		"gatesync_ready 1",
		`gatesync_tree_applied_revision{tree="server"} 11`,
		`gatesync_tree_apply_lag_seconds{tree="server"} 2.5`,
		`gatesync_proposals_total{result="committed"} 6`,
		`gatesync_conflicts{tree="server"} 3`,
		`gatesync_held{tree="server"} 4`,
		"gatesync_blob_bytes 600",
		`gatesync_carrier_bytes_total{carrier="push",direction="sent"} 108`,
		`gatesync_carrier_content_bytes_total{carrier="push",direction="sent",encoding="delta"} 100`,
		`gatesync_carrier_wire_bytes_total{carrier="push",direction="sent",encoding="delta"} 3`,
		`gatesync_carrier_wire_bytes_total{carrier="push",direction="received",encoding="whole"} 9`,
		`gatesync_raft_state{state="follower"} 1`,
		`gatesync_raft_state{state="leader"} 0`,
	} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("no line %q in\n%s", want, text)
		}
	}
}

func TestServerAnswersAndStops(t *testing.T) {
	s, err := web.Listen(web.Config{Listen: "127.0.0.1:0", Source: fixedSource(current())})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Get("http://" + s.Addr() + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	b, _ := io.ReadAll(res.Body)
	res.Body.Close()
	if string(b) != "ok\n" {
		t.Errorf("%q", b)
	}
	if _, err := web.Listen(web.Config{Listen: s.Addr()}); err == nil || !strings.Contains(err.Error(), "another port in `http` (gatesync.yaml") {
		t.Errorf("a taken port: %v", err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

func (fixedSource) Diagnosed(context.Context) status.Status { return status.Status{} }
