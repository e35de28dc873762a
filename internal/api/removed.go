package api

import (
	"context"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/pair"
)

// redeemedMark begins the ids of the tokens that are given for the join secret.
const redeemedMark = "k-5ec2e700"

// undoesRemoval reports whether a node that a person has removed asks to join without a person.
// A removal revokes all tokens, so one from `gatesync token` is a later decision.
func (s *joinServer) undoesRemoval(ctx context.Context, req *pb.JoinRequest) bool {
	former := req.GetFormer()
	log := s.cfg.Log
	if !log.Removed(cluster.NodeID(former.GetId())) {
		return false
	}

	// restore-cluster removes all members of the backup, and wants them back.
	causeUnknown := len(log.Starts()) == 0 && cluster.Incarnation(former.GetIncarnation()) != s.cfg.Log.Incarnation()
	if s.isFromLaterBackup(former) || causeUnknown {
		return false
	}

	clusterID, _, _ := s.cfg.Log.Cluster()
	bySecret := strings.HasPrefix(req.GetTokenId(), redeemedMark)
	byRenewedFile := strings.HasPrefix(req.GetTokenId(), fileTokenMark(clusterID, log.Secrets().GetRevocations()))
	byDaemon := pair.IsUnattended(ctx) || former.GetUsable()
	return byDaemon && (bySecret || byRenewedFile)
}

// isFromLaterBackup reports whether restore-cluster has made this cluster since the time of a joiner's former node.
func (s *joinServer) isFromLaterBackup(former *pb.FormerNode) bool {
	return slices.ContainsFunc(s.cfg.Log.Starts(), func(start *pb.IncarnationStart) bool {
		return start.GetCause() == pb.IncarnationStart_BACKUP && start.GetIncarnation() > former.GetIncarnation()
	})
}
