package api

import (
	"github.com/gatesync/gatesync/internal/deploy"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// deploymentResponse tells the command what the gateways must run after a deployment.
func (s *localService) deploymentResponse(tree string, o deploy.Outcome) *pb.CommitDeploymentResponse {
	content, rev := o.Content(s.cfg.Log, tree)
	res := &pb.CommitDeploymentResponse{Revision: uint64(o.Revision), Rollout: o.StepByStep, ContentRevision: uint64(rev)}
	for p, e := range content {
		res.Content = append(res.Content, &pb.Change{Path: []byte(p), New: proto.FromEntry(e)})
	}
	return res
}
