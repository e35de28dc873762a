package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// redeemedLifetime is how long the token is valid that a joiner gets for the secret.
const redeemedLifetime = 2 * time.Minute

// secretLog has the methods of the log that the service uses.
type secretLog interface {
	Barrier(ctx context.Context) error
	Do(ctx context.Context, cmd *pb.Command) (*pb.Outcome, error)
	Secrets() *pb.StoredSecrets
}

// joinSecretServer gives a token to each caller that proves that it has the join secret.
type joinSecretServer struct {
	pb.UnimplementedJoinSecretServer
	log      secretLog
	identity *transport.Identity
	refusals *transport.Refusals
}

// NewJoinSecret returns the service for nodes that join with the secret.
func NewJoinSecret(log secretLog, identity *transport.Identity, refusals *transport.Refusals) pb.JoinSecretServer {
	return &joinSecretServer{log: log, identity: identity, refusals: refusals}
}

// RedeemSecret returns a token for one node, and proves that the cluster has the secret.
func (s *joinSecretServer) RedeemSecret(ctx context.Context, req *pb.RedeemSecretRequest) (_ *pb.RedeemSecretResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	defer func() { noteRefusal(ctx, s.refusals, err) }()
	binding, err := transport.SessionBinding(ctx)
	if err != nil {
		return nil, err
	}
	// The secret may be newer than what this member has read of the log.
	if err := s.log.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("this member cannot check the secret now; try again in a moment: %w", cluster.ErrNoQuorum)
	}
	v, err := s.verifierOf(binding, req.GetProof())
	if err != nil {
		return nil, err
	}
	tok, err := transport.NewToken(s.identity.IssuerPEM())
	if err != nil {
		return nil, err
	}
	tok.ID = redeemedMark + tok.ID[len(redeemedMark):]

	// The machine checks the secret again, so that no token follows a revocation.
	out, err := s.log.Do(ctx, &pb.Command{Do: &pb.Command_PutToken{PutToken: &pb.PutToken{
		Id: tok.ID, SecretDigest: transport.SecretDigest(tok.Secret), ExpiresNs: time.Now().Add(redeemedLifetime).UnixNano(),
		Uses: 1, JoinKey: v.JoinKey,
	}}})
	if err != nil {
		return nil, err
	}
	if err := machine.OutcomeErr(out); err != nil {
		return nil, denied("%v", err)
	}
	return &pb.RedeemSecretResponse{Token: tok.String(), Proof: v.Vouch(binding, tok.String())}, nil
}

// verifierOf returns the valid secret with which a proof was made.
func (s *joinSecretServer) verifierOf(binding, proof []byte) (v transport.SecretVerifier, err error) {
	all := s.log.Secrets().GetSecrets()
	if len(all) == 0 {
		return v, denied("this cluster has no secret: set it with `gatesync secret rotate` on a member")
	}
	var found *pb.StoredSecret
	for _, stored := range slices.Backward(all) {
		if v = (transport.SecretVerifier{JoinKey: stored.GetJoinKey(), MemberKey: stored.GetMemberKey()}); v.Accepts(binding, proof) {
			found = stored
			break
		}
	}
	if err := machine.SecretErr(found, time.Now().UnixNano()); err != nil {
		return transport.SecretVerifier{}, denied("%v", err)
	}
	return v, nil
}
