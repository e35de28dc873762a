package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/platform"
)

// A node that was forgotten is refused on the protocols of members. It uses the protocol of
// joiners, and shows its certificate in its request.

// DialReturn connects to the services for joiners, at a member of this node's own cluster. The
// caller must close the connection.
func (s *Server) DialReturn(ctx context.Context, addr string) (*grpc.ClientConn, error) {
	return dialClient(ctx, func(ctx context.Context) (*peerConn, error) { return s.dialReturn(ctx, addr) })
}

func (s *Server) dialReturn(ctx context.Context, addr string) (*peerConn, error) {
	c, g, err := shakeAsJoiner(platform.With(ctx, s.cfg.Host), s.cfg.HandshakeTimeout, addr, func(cs tls.ConnectionState) error {
		_, chain, err := s.currentVerifier().identify(addr, cs.PeerCertificates, x509.ExtKeyUsageServerAuth)
		if err != nil {
			return err
		}
		return dates(addr, nameOf(chain[0]), chain, s.cfg.Now(), time.Time{})
	})
	if err == nil && g.Cluster != s.cfg.ClusterID {
		_ = c.Conn.Close() // with TLS's farewell
		return nil, &WrongClusterError{Addr: addr, Ours: s.cfg.ClusterID, Theirs: g.Cluster}
	}
	return c, err
}

func (s *Server) currentVerifier() verifier {
	return verifier{roots: s.cfg.Identity.now.Load().roots, clusterID: s.cfg.ClusterID, keyOf: s.cfg.KeyOf}
}

// Chain returns the certificates that this node shows to members, in DER.
func (i *Identity) Chain() [][]byte { return i.now.Load().cert.Certificate }

// VerifyReturning checks that a chain is valid for this cluster, and that its key has signed the
// request. It returns the id and the name in the certificate. With an own PKI the id is "".
func (s *Server) VerifyReturning(chainDER [][]byte, csrDER []byte) (id cluster.NodeID, name string, err error) {
	const caller = "the caller"
	presented, err := x509.ParseCertificates(bytes.Join(chainDER, nil))
	if err != nil {
		return "", "", fmt.Errorf("read the certificates: %w", err)
	}
	id, chain, err := s.currentVerifier().identify(caller, presented, x509.ExtKeyUsageClientAuth)
	if err != nil {
		return "", "", err
	}
	if err := dates(caller, nameOf(chain[0]), chain, s.cfg.Now(), time.Time{}); err != nil {
		return "", "", err
	}
	csr, err := x509.ParseCertificateRequest(csrDER)
	if err != nil {
		return "", "", fmt.Errorf("read the signing request: %w", err)
	}
	if csr.CheckSignature() != nil || !bytes.Equal(csr.RawSubjectPublicKeyInfo, chain[0].RawSubjectPublicKeyInfo) {
		return "", "", errors.New("the signing request is not signed with the key of the certificate")
	}
	return id, chain[0].Subject.CommonName, nil
}
