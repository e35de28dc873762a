package transport

import (
	"crypto/x509"
	"errors"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// verifier finds out to which node a certificate belongs. Callers and servers are
// verified in the same way.
type verifier struct {
	roots     []*x509.Certificate
	clusterID string
	lookup    func(name string) (cluster.NodeID, bool) // own PKI; may be nil
	keyOf     func(cluster.NodeID) string              // may be nil
}

// identify checks that a chain belongs to this cluster, and returns the node. The
// id is "" if the certificate has the right CA but names no known node (own PKI).
// It does not check the dates (see dates), because a certificate of this cluster
// with a wrong date needs another answer than that of a stranger.
func (v verifier) identify(addr string, presented []*x509.Certificate, usage x509.ExtKeyUsage) (cluster.NodeID, []*x509.Certificate, error) {
	if len(presented) == 0 {
		return "", nil, &WrongClusterError{Addr: addr, Ours: v.clusterID, Err: errors.New("no certificate")}
	}
	theirs, id, ours := subject(presented[0])
	chain, err := chainTo(presented, v.roots, usage)
	if err != nil {
		return "", nil, &WrongClusterError{Addr: addr, Ours: v.clusterID, Theirs: theirs, Err: err}
	}
	if ours {
		if theirs != v.clusterID {
			return "", nil, &WrongClusterError{Addr: addr, Ours: v.clusterID, Theirs: theirs}
		}
		return id, chain, v.checkKey(addr, id, presented[0])
	}
	if v.lookup != nil {
		if id, ok := v.lookup(presented[0].Subject.CommonName); ok {
			return id, chain, v.checkKey(addr, id, presented[0])
		}
	}
	return "", chain, nil
}

// chainTo verifies a chain up to one of the roots. It uses a time at which all
// certificates of the chain are valid, whatever the clock says.
func chainTo(presented, roots []*x509.Certificate, usage x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	between := x509.NewCertPool()
	at := presented[0].NotBefore
	for _, c := range presented[1:] {
		between.AddCert(c)
		at = lists.Latest(at, c.NotBefore)
	}
	err := errors.New("no CA to verify it with")
	for _, root := range roots {
		pool := x509.NewCertPool()
		pool.AddCert(root)
		var chains [][]*x509.Certificate
		chains, err = presented[0].Verify(x509.VerifyOptions{
			Roots: pool, Intermediates: between, CurrentTime: lists.Latest(at, root.NotBefore),
			KeyUsages: []x509.ExtKeyUsage{usage},
		})
		if err == nil {
			return chains[0], nil
		}
	}
	return nil, err
}

// dates checks every certificate of a chain against the clock.
func dates(addr, whose string, chain []*x509.Certificate, here, there time.Time) error {
	for _, c := range chain {
		if here.Before(c.NotBefore) || here.After(c.NotAfter) {
			return &ClockError{Addr: addr, Whose: whose, NotBefore: c.NotBefore, NotAfter: c.NotAfter, Here: here, There: there}
		}
	}
	return nil
}

// nameOf returns the name of a certificate's owner, for people to read.
func nameOf(c *x509.Certificate) string {
	if _, id, ok := subject(c); ok {
		return c.Subject.CommonName + " (" + string(id) + ")"
	}
	return c.Subject.CommonName
}
