package recommit

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// authority returns the next step towards the CA of the old log, and reports whether the cluster has come as far as that log.
// The leader takes the step between the two. The CA is the same one and not a new one, so that the other intact members connect.
func (c Comparison) authority() (next []*pb.Command, isReplaced bool) {
	old, present := c.Old.Authorities, c.Present.Authorities
	isTrusted := func(ca *machine.Authority) bool {
		return ca != nil && bytes.Equal(ca.Cert, c.Old.NewestCA.GetCertPem())
	}

	lacksNewest := !isTrusted(&present.Signing) && !isTrusted(present.Also) && c.hasNewerCA()
	if lacksNewest && present.Also != nil { // the cluster takes one replacement at a time
		return dropOf(present.Also), false
	}
	if lacksNewest {
		put := &pb.PutAuthority{Authority: c.Old.NewestCA}
		return []*pb.Command{{TimeNs: c.Old.Times[machine.AuthoritySubject], Do: &pb.Command_PutAuthority{PutAuthority: put}}}, false
	}

	isDropMissing := old.Also == nil && present.Also != nil
	switch {
	case isDropMissing && present.Incoming:
		return nil, present.Also.Fingerprint != old.Signing.Fingerprint
	case isDropMissing && present.Signing.Fingerprint == old.Signing.Fingerprint:
		return dropOf(present.Also), false
	}
	return nil, true
}

func dropOf(ca *machine.Authority) []*pb.Command {
	return []*pb.Command{{Do: &pb.Command_DropAuthority{DropAuthority: &pb.DropAuthority{Fingerprint: ca.Fingerprint}}}}
}

// hasNewerCA reports whether the old log has replaced the CA later than the cluster. Before machine.DecisionsFormat,
// only the certificates tell.
func (c Comparison) hasNewerCA() bool {
	decidedAt, isOldRecorded := c.Old.Times[machine.AuthoritySubject]
	_, isPresentRecorded := c.Present.Times[machine.AuthoritySubject]
	if isOldRecorded || isPresentRecorded {
		return c.Present.Times.Lacks(machine.AuthoritySubject, decidedAt)
	}
	return validFrom(c.Old.NewestCA).After(validFrom(c.Present.NewestCA))
}

// validFrom returns the zero time for a CA that gatesync has not made.
func validFrom(ca *pb.Authority) time.Time {
	block, _ := pem.Decode(ca.GetCertPem())
	if block == nil || len(ca.GetKeyPem()) == 0 {
		return time.Time{}
	}

	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return time.Time{}
	}
	return cert.NotBefore
}
