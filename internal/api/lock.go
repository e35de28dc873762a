package api

import (
	"context"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/lease"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// SetLock implements pb.LocalServer.
func (s *localService) SetLock(ctx context.Context, req *pb.PutLock) (*pb.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, lease.RequestTimeout)
	defer cancel()
	out, err := s.cfg.Log.Do(ctx, &pb.Command{Do: &pb.Command_PutLock{PutLock: req}})
	if err == nil && s.cfg.LockAnswered != nil {
		err = s.cfg.LockAnswered(ctx, req, out.GetLock())
	}
	if err != nil {
		return nil, s.explain(err)
	}
	return out, machine.OutcomeErr(out)
}
