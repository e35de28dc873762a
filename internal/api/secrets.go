package api

import (
	"context"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// SecretStatus says whether the cluster has a join secret, and how long replaced ones still work.
func (s *localService) SecretStatus(ctx context.Context, _ *pb.SecretStatusRequest) (*pb.SecretStatusResponse, error) {
	if err := s.read(ctx); err != nil {
		return nil, err
	}
	res := &pb.SecretStatusResponse{}
	res.ClusterId, _, _ = s.cfg.Log.Cluster()
	now := time.Now().UnixNano()
	for _, stored := range s.cfg.Log.Secrets().GetSecrets() {
		res.Revoked = len(stored.GetMemberKey()) == 0
		switch {
		case machine.SecretErr(stored, now) != nil:
		case stored.GetEndsNs() == 0:
			res.SetNs = stored.GetSetNs()
		default:
			res.OldEndsNs = append(res.OldEndsNs, stored.GetEndsNs())
		}
	}
	return res, nil
}

// SetSecret makes a secret the current one. The caller has derived the keys from it.
func (s *localService) SetSecret(ctx context.Context, req *pb.PutSecret) (*pb.SecretStatusResponse, error) {
	return s.changeSecrets(ctx, &pb.Command{Do: &pb.Command_PutSecret{PutSecret: req}})
}

// RevokeSecret ends all secrets and tokens.
func (s *localService) RevokeSecret(ctx context.Context, req *pb.RevokeSecrets) (*pb.SecretStatusResponse, error) {
	return s.changeSecrets(ctx, &pb.Command{Do: &pb.Command_RevokeSecrets{RevokeSecrets: req}})
}

func (s *localService) changeSecrets(ctx context.Context, cmd *pb.Command) (*pb.SecretStatusResponse, error) {
	if err := s.read(ctx); err != nil {
		return nil, err
	}
	if err := s.do(ctx, cmd); isCode(err, machine.CodeSecret) {
		return nil, denied("%v", err)
	} else if err != nil {
		return nil, err
	}
	return s.SecretStatus(ctx, nil)
}
