package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/transport/minversion"
)

// DialAs connects to an address as a member, for commands that run once. Any
// member may be at the address, and DialAs returns which one it is. The
// connection is open, and the caller must close it.
func DialAs(ctx context.Context, addr string, id *Identity, clusterID string, self Instance) (*grpc.ClientConn, cluster.NodeID, error) {
	met, cc, err := Handshake(ctx, addr, id, clusterID, self)
	return cc, met.Node, err
}

// DialJoin connects to a member of the cluster that has made a token. The CA that
// the member shows must have the token's fingerprint. DialJoin does not check the
// dates of certificates, because the joiner's clock may be wrong, which the
// answer to Join shows. The caller must close the connection.
func DialJoin(ctx context.Context, addr string, tok Token) (*grpc.ClientConn, error) {
	return dialClient(ctx, func(ctx context.Context) (*peerConn, error) { return dialJoin(ctx, addr, tok) })
}

func dialJoin(ctx context.Context, addr string, tok Token) (*peerConn, error) {
	c, _, err := shakeAsJoiner(ctx, defaultHandshakeTimeout, addr, func(cs tls.ConnectionState) error {
		return verifyFingerprint(addr, cs.PeerCertificates, tok.Fingerprint)
	})
	return c, err
}

// shakeAsJoiner connects without a certificate. It fails if verify refuses the member, or the member this node.
func shakeAsJoiner(ctx context.Context, timeout time.Duration, addr string, verify func(tls.ConnectionState) error) (
	*peerConn, greeting, error,
) {
	conf := clientConfig(protoJoin)
	conf.VerifyConnection = func(cs tls.ConnectionState) error {
		if cs.NegotiatedProtocol != protoJoin {
			return &NotGatesyncError{Addr: addr, Err: errors.New("it speaks TLS, but not our protocol")}
		}
		return verify(cs)
	}
	c, g, err := shake(ctx, timeout, addr, "", conf)
	if err != nil {
		return nil, g, err
	}
	if err := verdictError(addr, g); err != nil {
		_ = c.Close()
		return nil, g, err
	}
	if g.Knows > 0 && g.Knows < minversion.Format {
		return nil, g, errors.Join(tooOldMember(addr), c.Close())
	}
	return &peerConn{Conn: c}, g, nil
}

// verifyFingerprint checks that a presented certificate has the fingerprint
// and that the leaf is signed by it.
func verifyFingerprint(addr string, presented []*x509.Certificate, want string) error {
	refused := &FingerprintError{Addr: addr, Want: want, Have: lists.Map(presented, fingerprint)}
	i := slices.Index(refused.Have, want)
	if i < 0 {
		return refused
	}
	// Any host can show the CA's certificate. Only the signature is a proof.
	if _, err := chainTo(presented, presented[i:i+1], x509.ExtKeyUsageServerAuth); err != nil {
		return refused
	}
	return nil
}
