package offline

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// replaceExpiredCA gives the state of a backup a new CA if its own has expired, and reports whether it has done so.
// Otherwise such a backup could never be restored. No member is locked out, because all certificates end with their CA.
func replaceExpiredCA(m *machine.Machine, now time.Time) (bool, error) {
	old := m.Authorities()
	if len(old.Key) == 0 || !hasExpired(old.Signing.Cert, now) {
		return false, nil
	}

	clusterID, _, _ := m.Cluster()
	cert, key, err := transport.NewCA(clusterID)
	if err != nil {
		return false, err
	}
	fingerprint, err := transport.Fingerprint(cert)
	if err != nil {
		return false, err
	}

	var steps []*pb.Command
	if old.Also != nil {
		steps = append(steps, dropCA(old.Also.Fingerprint))
	}
	steps = append(steps,
		&pb.Command{Do: &pb.Command_PutAuthority{PutAuthority: &pb.PutAuthority{Authority: &pb.Authority{CertPem: cert, KeyPem: key}}}},
		&pb.Command{Do: &pb.Command_UseAuthority{UseAuthority: &pb.UseAuthority{Fingerprint: fingerprint}}},
		dropCA(old.Signing.Fingerprint),
	)
	for _, step := range steps {
		step.Format = m.Format()
		if err := machine.OutcomeErr(m.Apply(step)); err != nil {
			return false, fmt.Errorf("replace the expired CA of the backup: %w", err)
		}
	}
	return true, nil
}

func dropCA(fingerprint string) *pb.Command {
	return &pb.Command{Do: &pb.Command_DropAuthority{DropAuthority: &pb.DropAuthority{Fingerprint: fingerprint}}}
}

// hasExpired reports whether a certificate can be read, and has ended.
func hasExpired(certPEM []byte, now time.Time) bool {
	block, _ := pem.Decode(certPEM)
	if block == nil {
		return false
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	return err == nil && now.After(cert.NotAfter)
}
