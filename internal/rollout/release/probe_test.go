package release

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/platform"
)

func TestASiteIsAskedByItsName(t *testing.T) {
	var closed atomic.Bool
	site := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if closed.Load() || r.Host != "shop" || r.TLS.ServerName != "shop" {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer site.Close()
	dir, conf := t.TempDir(), "http { server { server_name shop; listen "+site.Listener.Addr().String()+" ssl; } }"
	err := os.WriteFile(dir+"/nginx.conf", []byte(conf), 0o644)
	if err := errors.Join(err, os.WriteFile(dir+"/pid", []byte(strconv.Itoa(os.Getpid())), 0o644)); err != nil {
		t.Fatal(err)
	}
	cfg := Config{Path: dir, Hooks: config.Hooks{
		Check: "nginx -t -c {dir}/nginx.conf", Apply: "systemctl reload nginx", Health: "gatesync probe sites " + dir + "/pid",
	}}
	r := New(cfg).hooks
	if r.readsAny(t.Context(), []string{dir + "/nginx.conf.bak"}, r.readConf) ||
		!r.readsAny(t.Context(), []string{dir + "/nginx.conf"}, r.readConf) {
		t.Error("nginx must read its file, and not the backup")
	}
	if got := r.probe(t.Context()); !got.OK || got.Unasked || len(got.Sites.Down) > 0 {
		t.Fatalf("at first: %+v", got)
	}
	closed.Store(true)
	cfg.Record.Answered = r.answered()
	if got := New(cfg).hooks.probe(t.Context()); !got.OK || len(got.Sites.Down) != 1 {
		t.Errorf("a failure without a change must be named, and not count: %+v", got)
	}
}

// oneAddress is the network of a machine that has only 192.0.2.1. It makes no connection.
type oneAddress struct{ platform.Network }

func (oneAddress) Owns(ip netip.Addr) bool { return ip.String() == "192.0.2.1" }

func TestAHealthScriptWithAForeignURLCanOnlyFail(t *testing.T) {
	for health, want := range map[string]struct{ ok, unasked bool }{
		"true http://192.0.2.1/":       {ok: true},
		"true http://192.0.2.2/":       {ok: true, unasked: true},
		"false http://192.0.2.2/":      {},
		"false curl http://192.0.2.2/": {ok: true, unasked: true}, // a mere request is not run
	} {
		cfg := Config{Path: t.TempDir(), Hooks: config.Hooks{Health: health}, Host: platform.Host{Network: oneAddress{}}}
		if got := New(cfg).hooks.probe(t.Context()); got.OK != want.ok || got.Unasked != want.unasked {
			t.Errorf("%s: %+v", health, got)
		}
	}
}
