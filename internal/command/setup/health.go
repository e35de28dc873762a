package setup

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// askTimeout is how long a URL may take to be chosen as the health hook.
	askTimeout = 3 * time.Second
	// maxEndpoints is how many URLs of a gateway are tried.
	maxEndpoints = 16
)

// endpoint is a URL at which the configuration says that the gateway listens.
type endpoint struct {
	url    string
	status int  // of its answer; 0 if there was none
	closed bool // the connection was refused
}

func (e endpoint) works() bool { return e.status > 0 && e.status < http.StatusInternalServerError }

// localURL returns the URL for an address of a configuration. host may be a wildcard. The result is ""
// if the address has a name or a variable in it.
func localURL(tls bool, host, port, path string) string {
	switch host = strings.Trim(host, "[]"); host {
	case "", "*", "0.0.0.0", "localhost":
		host = "127.0.0.1"
	case "::":
		host = "::1"
	}
	_, hostErr := netip.ParseAddr(host)
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || hostErr != nil || n == 0 {
		return ""
	}
	scheme := "http://"
	if tls {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(host, port) + path
}

// mainPortsFirst orders the root URLs of sites. One on another port than 80 and 443 says less, and may be removed some day.
func mainPortsFirst(roots []string) []string {
	var main, others []string
	for _, url := range roots {
		if strings.HasSuffix(url, ":80/") || strings.HasSuffix(url, ":443/") {
			main = append(main, url)
		} else {
			others = append(others, url)
		}
	}
	return append(main, others...)
}

// splitAddress splits HOST:PORT at the last colon. Without a colon, all is the port.
func splitAddress(address string) (host, port string) {
	i := strings.LastIndexByte(address, ':')
	return address[:max(i, 0)], address[i+1:]
}

// endpoints asks those URLs that belong to this machine, unless the options make that needless.
func endpoints(ctx context.Context, urls []string, o Options) (found []endpoint) {
	own, _ := net.InterfaceAddrs() // without them, only the loopback addresses count
	for _, url := range urls {
		known := slices.ContainsFunc(found, func(e endpoint) bool { return e.url == url })
		if !known && len(found) < maxEndpoints && isOwn(url, own) {
			found = append(found, endpoint{url: url})
		}
	}
	if o.DryRun || o.Health != "" {
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for i := range found {
		wg.Go(func() {
			status, err := statusOf(ctx, found[i].url)
			found[i].status, found[i].closed = status, errors.Is(err, syscall.ECONNREFUSED)
		})
	}
	wg.Wait()
	return found
}

// isOwn reports whether a result of localURL has a loopback address or one of own.
func isOwn(url string, own []net.Addr) bool {
	_, rest, _ := strings.Cut(url, "://")
	address, _, _ := strings.Cut(rest, "/")
	host, _, _ := net.SplitHostPort(address) // an error leaves no address to parse
	ip := net.ParseIP(host)
	return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// healthHook returns the strictest health hook that succeeds now. pidFile may be empty.
func (p *Plan) healthHook(found []endpoint, pidFile string, o Options) string {
	const better = "--health URL sets a better one"
	first := func(fits func(endpoint) bool) int { return slices.IndexFunc(found, fits) }
	answers := func(i int) string { return command(o.Program, "probe", "http", found[i].url) }
	plain := func(e endpoint) bool { return strings.HasPrefix(e.url, "http://") } // no certificate names a loopback address
	if o.Health != "" {
		return o.Health
	}
	if o.DryRun && len(found) > 0 {
		p.note("health was not tried; without --dry-run, another is chosen if this one fails")
		if i := first(plain); i >= 0 {
			return found[i].url
		}
		return answers(0)
	}
	if i := first(func(e endpoint) bool { return plain(e) && e.status > 0 && e.status < http.StatusBadRequest }); i >= 0 {
		return found[i].url
	}
	if i := first(endpoint.works); i >= 0 {
		p.note("%s answers %d, so health accepts any status below 500; %s", found[i].url, found[i].status, better)
		return answers(i)
	}
	stopped := len(found) > 0 && first(func(e endpoint) bool { return !e.closed }) < 0
	switch {
	case pidFile != "" && !stopped:
		p.note("no URL of %s answers well, so health only tests that it runs; %s", p.Kind, better)
		return command(o.Program, "probe", "pid", pidFile)
	case len(found) > 0:
		p.warn("%s does not answer well now, and health fails until it answers with a status below 500; %s", found[0].url, better)
		return answers(0)
	}
	p.warn("no HTTP port was found, so there is no health hook: set one with --health URL")
	return ""
}
