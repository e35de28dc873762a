package up

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/transport"
)

func testConfig(t *testing.T, listen string) config.Config {
	cfg := config.Default()
	cfg.DataDir, cfg.Name, cfg.Listen, cfg.HTTP = filepath.Join(t.TempDir(), "data"), "gw1", listen, ""
	cfg.Trees = []config.Tree{{Name: "conf", Path: t.TempDir()}}
	return cfg
}

// lines passes on what a node says, and drops what does not fit.
type lines chan string

func (l lines) Write(b []byte) (int, error) {
	select {
	case l <- string(b):
	default:
	}
	return len(b), nil
}

func (l lines) await(t *testing.T, text string) {
	t.Helper()
	for timeout := time.After(30 * time.Second); ; {
		select {
		case line := <-l:
			if strings.Contains(line, text) {
				return
			}
		case <-timeout:
			t.Fatalf("the node did not say %q", text)
		}
	}
}

// start runs Make until stop is called. The node says "founded" with its settings instead of founding.
func start(t *testing.T, cfg config.Config, secret string, members []string) (said lines, stop func() error) {
	t.Helper()
	said = make(lines, 100)
	o := Options{Config: cfg, Members: members, Progress: said}
	var err error
	if o.Join.Secret, err = transport.ParseSecret(strings.Repeat(secret, 20)); err != nil {
		t.Fatal(err)
	}
	o.Found = func(ctx context.Context, cfg config.Config) (offline.Made, error) {
		said <- "founded " + cfg.Advertise + " " + strings.Join(cfg.Seeds, ",")
		<-ctx.Done()
		return offline.Made{}, ctx.Err()
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, err = Make(ctx, o)
	}()
	stop = func() error { cancel(); <-done; return err }
	t.Cleanup(func() { _ = stop() })
	return said, stop
}

func TestAWaitingNodeIsAliveAndNotReady(t *testing.T) {
	cfg := testConfig(t, daemontest.FreeAddr(t))
	cfg.HTTP = daemontest.FreeAddr(t)
	said, stop := start(t, cfg, "a", []string{cfg.Listen, daemontest.FreeAddr(t)})
	said.await(t, "a majority of the list")
	for path, want := range map[string]int{"/healthz": 200, "/readyz": 503, "/metrics": 200} {
		res, err := http.Get("http://" + cfg.HTTP + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		if err = errors.Join(err, res.Body.Close()); err != nil || res.StatusCode != want {
			t.Errorf("%s: %d %s, %v", path, res.StatusCode, body, err)
		}
	}
	if _, err := transport.DialJoin(t.Context(), cfg.Listen, transport.Token{}); !isTemporary(err) {
		t.Errorf("a joiner is told %v", err)
	}
	if err := stop(); !errors.Is(err, context.Canceled) {
		t.Errorf("it ended with %v", err)
	}
	for _, address := range []string{cfg.Listen, cfg.HTTP} {
		if c, err := net.Dial("tcp", address); err == nil {
			t.Errorf("%s is still open (%v)", address, c.Close())
		}
	}
}

func TestOnlyNodesWithTheSecretVote(t *testing.T) {
	list := []string{daemontest.FreeAddr(t), daemontest.FreeAddr(t)}
	first, _ := start(t, testConfig(t, list[0]), "a", list)
	_, stop := start(t, testConfig(t, list[1]), "b", list)
	first.await(t, "another secret")
	_ = stop()

	cfg := testConfig(t, list[1])
	second, stop := start(t, cfg, "a", list)
	first.await(t, "founded "+list[0]+" "+strings.Join(list, ","))
	second.await(t, "has this node's vote")
	_ = stop()

	restarted, err := newFounder(datadir.Dir(cfg.DataDir), nil, "again")
	if err != nil {
		t.Fatal(err)
	}
	var a answer
	if err := json.Unmarshal(restarted.answer([]byte("{}")), &a); err != nil || a.Vote == "" {
		t.Errorf("after a restart the node answers %+v, %v", a, err)
	}
}
