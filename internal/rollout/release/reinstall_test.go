package release

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestWelcomePageIsUnhealthyOnlyAfterAPurge(t *testing.T) {
	const welcome = "<html><head><title>Welcome to nginx!</title>"
	gone, edited, equal := loop.Placement{Known: true, Missing: 9}, loop.Placement{Known: true, Uncommitted: 1}, loop.Placement{Known: true}
	for name, c := range map[string]struct {
		disk    []loop.Placement
		page    string
		healthy bool
	}{
		"reinstalled": {[]loop.Placement{gone, edited}, welcome, false},
		"released":    {[]loop.Placement{gone, edited}, "shop", true},
		"restored":    {[]loop.Placement{gone, edited, equal}, welcome, true},
		"edited":      {[]loop.Placement{edited}, welcome, true},
	} {
		t.Run(name, func(t *testing.T) {
			site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, c.page) }))
			defer site.Close()
			r := New(Config{AuthorFirst: true, Hooks: config.Hooks{Health: site.URL, PIDFile: filepath.Join(t.TempDir(), "pid")}}).hooks
			for _, disk := range c.disk {
				r.notePurge(loop.Outlook{Placement: disk})
			}
			if got := r.probe(t.Context()); got.OK != c.healthy {
				t.Errorf("health gives %+v, want OK = %v", got, c.healthy)
			}
		})
	}
}
