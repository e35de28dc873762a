package node

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/gatesync/gatesync/internal/web"
)

// A second daemon on a machine starts although the first one has the usual HTTP port. A port that
// an operator has chosen is not replaced.
func TestATakenHTTPPort(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cfg := web.Config{Listen: taken.Addr().String(), Source: noState{}, Log: quiet()}
	if _, err := listenHTTP(cfg, false); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a port that somebody has chosen: %v", err)
	}
	s, err := listenHTTP(cfg, true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if s.Addr() == cfg.Listen {
		t.Error("both have the same port")
	}
}

// noState is a source without figures, for servers that get no requests.
type noState struct{ web.Source }

func (noState) State() web.State { return web.State{} }
