package node

import (
	"errors"
	"net"
	"strconv"
	"syscall"

	"github.com/gatesync/gatesync/internal/web"
)

// maxHTTPPorts is how many ports listenHTTP tries.
const maxHTTPPorts = 50

// listenHTTP opens the HTTP port. If another program uses it, and elsewhere is set because no
// operator has chosen the port, it takes the next free one.
func listenHTTP(cfg web.Config, elsewhere bool) (*web.Server, error) {
	first, taken := web.Listen(cfg)
	if !elsewhere || !errors.Is(taken, syscall.EADDRINUSE) {
		return first, taken
	}
	usual := cfg.Listen
	host, port, err := net.SplitHostPort(usual)
	number, portErr := strconv.Atoi(port)
	if err != nil || portErr != nil {
		return nil, taken
	}
	for next := number + 1; next < number+maxHTTPPorts; next++ {
		cfg.Listen = net.JoinHostPort(host, strconv.Itoa(next))
		s, err := web.Listen(cfg)
		if err == nil {
			cfg.Log.Warn("another program uses the usual HTTP port, so health checks and metrics are on another one; `http` in gatesync.yaml chooses a port", "usual", usual, "address", s.Addr())
			return s, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return nil, err
		}
	}
	return nil, taken
}
