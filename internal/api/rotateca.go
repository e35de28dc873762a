package api

import (
	"context"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/members/leader"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// RotateCA begins the replacement of the CA, or (finish) ends it although
// members that are down have no certificate of the new one.
func (s *localService) RotateCA(ctx context.Context, req *pb.RotateCARequest) (*pb.RotateCAResponse, error) {
	if err := s.read(ctx); err != nil {
		return nil, err
	}
	a := s.cfg.Log.Authorities()
	if req.GetFinish() {
		return s.finishRotation(ctx, a)
	}
	switch {
	case len(a.Key) == 0:
		return nil, refused("this cluster uses certificates of its operator's own PKI: put both CAs into the CA file of every node, " +
			"then replace the certificates, then take the old CA out; no restart is needed")
	case a.Also != nil:
		return nil, refused("the CA is being replaced already: `gatesync status` shows the progress")
	}
	id, _, _ := s.cfg.Log.Cluster()
	cert, key, err := transport.NewCA(id)
	if err != nil {
		return nil, err
	}
	cross, err := (transport.CA{ClusterID: id, Cert: a.Signing.Cert, Key: a.Key}).CrossSign(cert, time.Now())
	if err != nil {
		return nil, err
	}
	to, err := transport.Fingerprint(cert)
	if err != nil {
		return nil, err
	}
	err = s.do(ctx, &pb.Command{Do: &pb.Command_PutAuthority{PutAuthority: &pb.PutAuthority{
		Authority: &pb.Authority{CertPem: cert, KeyPem: key, CrossPem: cross},
	}}})
	return &pb.RotateCAResponse{From: a.Signing.Fingerprint, To: to}, err
}

func (s *localService) finishRotation(ctx context.Context, a machine.Authorities) (*pb.RotateCAResponse, error) {
	if a.Also == nil || a.Incoming {
		return nil, refused("there is no old CA to drop: `gatesync status` shows the progress of a replacement")
	}
	s.cfg.Peers.Refresh(ctx) // a daemon that has just started has not heard from other members yet
	if _, waits, _ := leader.NextCAStep(a, s.cfg.Certificates()); len(waits) > 0 {
		return nil, refused("%s: alive, and without a certificate of the new CA yet: wait a moment", strings.Join(waits, ", "))
	}
	err := s.do(ctx, &pb.Command{Do: &pb.Command_DropAuthority{DropAuthority: &pb.DropAuthority{Fingerprint: a.Also.Fingerprint}}})
	return &pb.RotateCAResponse{From: a.Also.Fingerprint, To: a.Signing.Fingerprint}, err
}
