package certificates

import (
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// signerLog is what a Signer needs of the log.
type signerLog interface {
	Cluster() (id string, caCert, caKey []byte)
	Authorities() machine.Authorities
	Members() []cluster.Member
}

// Signer signs certificates with the CA in the log.
type Signer struct {
	Log  signerLog
	Life time.Duration // of each certificate
	Now  func() time.Time
}

// Admit signs the first certificate of a node. It also returns the certificates of all
// CAs that the members trust.
func (s Signer) Admit(id cluster.NodeID, name string, csrDER []byte) (certPEM, trustedPEM []byte, err error) {
	a := s.Log.Authorities()
	if len(a.Key) == 0 {
		return nil, nil, errors.New("this member has no CA key (an own PKI, or its log is not read yet)")
	}
	if trustedPEM, err = bundle(a); err != nil {
		return nil, nil, err
	}
	clusterID, _, _ := s.Log.Cluster()
	certPEM, err = signingCA(clusterID, a, s.Life).Sign(csrDER, id, name, s.Now())
	return certPEM, trustedPEM, err
}

// Renew signs a further certificate of a member, with the name that the log has for it.
func (s Signer) Renew(id cluster.NodeID, csrDER []byte) (*pb.RenewResponse, error) {
	if len(s.Log.Authorities().Key) == 0 {
		return nil, status.Error(codes.FailedPrecondition, "this member has no CA key (an own PKI, or its log is not read yet)")
	}
	m, ok := cluster.Find(s.Log.Members(), id)
	if !ok {
		return nil, cluster.ErrNotMember
	}
	cert, trusted, err := s.Admit(id, m.Name, csrDER)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "sign: %v", err)
	}
	return &pb.RenewResponse{CertPem: cert, CaPem: trusted}, nil
}

// bundle returns the content of a node's CA file. The CA that signs comes first.
func bundle(a machine.Authorities) ([]byte, error) {
	if a.Also == nil {
		return transport.Bundle(a.Signing.Cert)
	}
	return transport.Bundle(a.Signing.Cert, a.Also.Cert)
}

func signingCA(clusterID string, a machine.Authorities, life time.Duration) transport.CA {
	return transport.CA{ClusterID: clusterID, Cert: a.Signing.Cert, Key: a.Key, Cross: a.Signing.Cross, Life: life}
}
