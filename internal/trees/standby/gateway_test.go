package standby

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/rollout/turn"
)

func TestOnlyAGatewayWithoutAnyAnswerIsSilent(t *testing.T) {
	routes := http.NewServeMux()
	routes.HandleFunc("/ok", func(http.ResponseWriter, *http.Request) {})
	routes.HandleFunc("/hangs", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	runs, ended := httptest.NewServer(routes), httptest.NewServer(routes)
	defer runs.Close()
	ended.Close()

	for _, c := range []struct {
		health string
		limit  time.Duration
		want   turn.Gateway
	}{
		{runs.URL + "/ok", time.Minute, turn.Healthy},
		{runs.URL + "/services/Version", time.Minute, turn.Ailing},
		{runs.URL + "/hangs", time.Millisecond, turn.Ailing},
		{ended.URL + "/ok", time.Minute, turn.Silent},
		{"true", time.Minute, turn.Healthy},
		{"false", time.Minute, turn.Ailing},
		{"false " + ended.URL, time.Minute, turn.Silent},
	} {
		a := checker{patience: time.Minute}
		if got, _ := a.ask(t.Context(), config.Hooks{Health: c.health, Timeout: config.Duration(c.limit)}); got != c.want {
			t.Errorf("%s: got %q, want %q", c.health, got, c.want)
		}
	}
}

// A health hook that hangs delays no step, and one that is slow still counts.
func TestSlowHealthHook(t *testing.T) {
	statuses := make(chan int, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			return
		}
		select {
		case status := <-statuses:
			w.WriteHeader(status)
		case <-r.Context().Done():
		}
	}))
	defer server.Close()
	a := checker{patience: 2 * time.Second}
	defer a.forget()
	expect := func(when string, want turn.Gateway) {
		t.Helper()
		if got, _ := a.ask(t.Context(), config.Hooks{Health: server.URL + "/health", Timeout: config.Duration(time.Hour)}); got != want {
			t.Fatalf("%s: got %q, want %q", when, got, want)
		}
	}

	expect("before the first verdict", turn.Ailing)
	statuses <- http.StatusOK
	expect("after a late success", turn.Healthy)
	expect("while the next run lasts", turn.Healthy)
	statuses <- http.StatusNotFound
	expect("after a late failure", turn.Ailing)
}

func TestNobodyCountsOnAGatewayThatWasNotHeard(t *testing.T) {
	for _, c := range []struct {
		heard, stranded bool
		want            turn.Gateway
	}{
		{false, false, turn.Unknown},
		{true, false, turn.Ailing},
		{false, true, turn.Ailing},
	} {
		if got := withoutUnit(turn.Ailing, c.heard, c.stranded); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestSwitchRisk(t *testing.T) {
	plain := config.Tree{Preset: "wso2"}
	withUnit := config.Tree{Preset: "wso2", Unit: "apim"}
	withBoth := config.Tree{Preset: "wso2", Unit: "apim", Hooks: config.Hooks{Switch: "apim-switch {dir}"}}
	for _, c := range []struct {
		tree, other config.Tree
		want        string
	}{
		{withUnit, withUnit, ""},
		{withBoth, withUnit, ""},
		{withUnit, withBoth, "unit has no effect while another tree has hooks.switch"},
		{plain, withUnit, "up --unit"},
	} {
		got := SwitchRisk(c.tree, []config.Tree{c.tree, c.other})
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v beside %+v: got %q, want %q", c.tree, c.other, got, c.want)
		}
	}
}

func TestCopyMustNotFailWithTheMount(t *testing.T) {
	fuse := vfs.Mount{Point: "/mnt/gw", Type: "fuse", Minor: 50}
	disk := vfs.Mount{Point: "/srv", Type: "ext4", Major: 8}
	for name, c := range map[string]struct {
		ofCopy, ofTree vfs.Mount
		refused        bool
	}{
		"the same FUSE mount":      {fuse, fuse, true},
		"a bind mount of it":       {vfs.Mount{Point: "/srv", Type: "fuse", Minor: 50}, fuse, true},
		"another file server":      {vfs.Mount{Point: "/srv", Type: "cifs", Minor: 51}, fuse, true},
		"a local disk":             {disk, fuse, false},
		"a local disk behind FUSE": {vfs.Mount{Point: "/srv", Type: "fuseblk", Major: 8}, fuse, false},
		"not mounted yet":          {disk, disk, false},
		"nothing is known":         {},
	} {
		if err := checkMounts("/srv/standby", c.ofCopy, c.ofTree); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
