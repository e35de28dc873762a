package node

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/transport"
)

// A whole cluster starts after all of its certificates have expired. The nodes still connect, and
// renew them.
//
//test:medium
func TestPromise_Available_ExpiredCertificatesOfAllNodes(t *testing.T) {
	vhost.Parallel(t, testExpiredCertificatesOfAllNodes)
}

func testExpiredCertificatesOfAllNodes(t testing.TB) {
	g := trio(t)
	g[0].write("long-ago.xml", "before the winter")
	waitForFile(t, "long-ago.xml", "before the winter", g[1], g[2])
	for _, n := range g {
		n.cfg.Listen = n.address() // a node that reaches no member learns no new address
	}
	for _, n := range g {
		n.stop()
		n.expire()
	}
	g[1].write("long-ago.xml", "edited while it was off")
	for _, n := range g {
		n.run()
	}
	waitForFile(t, "long-ago.xml", "edited while it was off", g[0], g[2])
	for _, n := range g {
		eventually(t, func() error { // a renewal may still be due for a retry
			s, err := n.status()
			if err == nil && s.Node.CertificateExpires.Before(time.Now()) {
				err = fmt.Errorf("%s: certificate until %s", n.cfg.Name, s.Node.CertificateExpires)
			}
			return err
		})
	}
}

// expire gives a stopped node a certificate that expired an hour ago.
func (g *gateway) expire() {
	g.t.Helper()
	p, err := raftstore.Peek(filepath.Join(g.cfg.DataDir, "raft"))
	if err != nil {
		g.t.Fatal(err)
	}
	id, err := transport.LoadIdentity(datadir.IdentityFiles(g.cfg))
	if err != nil {
		g.t.Fatal(err)
	}
	clusterID, node, _ := id.Subject()
	csr, err := id.CSR()
	if err != nil {
		g.t.Fatal(err)
	}
	// The CA is younger than that, which is fine. Only the end of the certificate is checked here.
	ca := transport.CA{ClusterID: clusterID, Cert: p.Authorities.Signing.Cert, Key: p.Authorities.Key, Life: time.Hour}
	cert, err := ca.Sign(csr, node, g.cfg.Name, time.Now().Add(-2*time.Hour))
	if err != nil {
		g.t.Fatal(err)
	}
	if err := transport.WriteRenewed(datadir.IdentityFiles(g.cfg), nil, cert); err != nil {
		g.t.Fatal(err)
	}
}
