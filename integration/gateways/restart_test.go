package gateways

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// restarts restarts each daemon and each gateway in turn, behind an HAProxy that asks the nodes'
// /readyz. A new version is published while one of them is off. No request may fail.
func (b *bed) restarts(app string) {
	b.t.Helper()
	balancer := b.balancer()
	page := balancer.base + b.kind.page(app)
	eventually(b.t, patience, "the balancer has a gateway", func() error {
		status, _, err := get(page)
		if err == nil && status != 200 {
			err = fmt.Errorf("it answers %d", status)
		}
		return err
	})
	l := startLoad(b.t.Context(), page)
	version := 1000
	publish := func(n *node) {
		version++
		name, content := b.kind.file(app, version)
		b.place(filepath.Join(n.tree, name), content)
	}
	for i, n := range b.nodes {
		n.stop()
		publish(b.nodes[(i+1)%len(b.nodes)])
		n.start()
		b.serve(b.beside, app, version)

		b.beside[i].stop()
		publish(n)
		b.beside[i].start()
		b.serve(b.beside, app, version)
	}
	l.end()
	results.add(b.kind.name, "3 daemons and 3 gateways restarted, behind HAProxy", nil, []*load{l})
	if l.failed > 0 {
		b.t.Errorf("%d of %d requests through HAProxy failed, the last one with %s", l.failed, l.asked, l.last)
	}
}

// balancer starts an HAProxy in front of the gateways. It uses those whose node is ready.
func (b *bed) balancer() *gateway {
	b.t.Helper()
	home, port := b.t.TempDir(), daemontest.FreePort(b.t)
	var config strings.Builder
	fmt.Fprintf(&config, haproxyConfig, home, port)
	config.WriteString(`  default_backend gateways
backend gateways
  option httpchk GET /readyz
  option redispatch 1
  retry-on all-retryable-errors
  timeout check 5s
  default-server check inter 200ms fall 1 rise 1
`)
	for i, n := range b.nodes {
		at := strings.TrimPrefix(b.beside[i].base, "http://")
		_, checked, _ := strings.Cut(n.http, ":")
		fmt.Fprintf(&config, "  server %s %s port %s\n", n.name, at, checked)
	}
	return runHAProxy(b.t, needs(b.t, "haproxy", "haproxy", "/usr/sbin/haproxy"), home, "", port, config.String())
}

// answers waits until the gateway answers anything.
func (g *gateway) answers() {
	g.t.Helper()
	eventually(g.t, patience, g.name+" answers", func() error {
		select {
		case <-g.Exited():
			return errors.New("it has ended")
		default:
		}
		_, _, err := get(g.base)
		return err
	})
}
