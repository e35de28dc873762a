package api

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

const (
	// maxTokenLifetime bounds how long a new token may be valid. Older tokens keep their lifetime.
	maxTokenLifetime = 366 * 24 * time.Hour
	// maxTokenUses bounds how many nodes may join with a new token.
	maxTokenUses = 1000
)

// tokenLimits returns the lifetime and the number of uses of a new token. It caps the
// requested values at their maximums.
func tokenLimits(req *pb.TokenRequest) (time.Duration, uint32, error) {
	life, uses := time.Duration(req.GetTtlNs()), req.GetUses()
	if life <= 0 || uses == 0 {
		return 0, 0, invalid("a token needs a lifetime and a number of uses")
	}
	return min(life, maxTokenLifetime), min(uses, maxTokenUses), nil
}

// Tokens lists the tokens that still let a node in.
func (s *localService) Tokens(ctx context.Context, _ *pb.TokensRequest) (*pb.TokensResponse, error) {
	if err := s.read(ctx); err != nil {
		return nil, err
	}
	res := &pb.TokensResponse{}
	for _, t := range s.cfg.Log.Tokens() {
		open := &pb.OpenToken{Id: t.ID, ExpiresNs: t.Expires, Uses: uint32(t.Uses), UsedBy: t.UsedBy}
		for i, id := range t.UsedBy {
			if m, ok := cluster.Find(s.cfg.Log.Members(), cluster.NodeID(id)); ok {
				open.UsedBy[i] = m.Name
			}
		}
		res.Tokens = append(res.Tokens, open)
	}
	return res, nil
}

// RevokeToken voids a token.
func (s *localService) RevokeToken(ctx context.Context, req *pb.RevokeTokenRequest) (*pb.RevokeTokenResponse, error) {
	if err := s.read(ctx); err != nil {
		return nil, err
	}
	t, open := lists.Find(s.cfg.Log.Tokens(), func(t machine.Token) bool { return t.ID == req.GetId() })
	if !open {
		return nil, notFound("there is no valid token %q: see `gatesync token list`", req.GetId())
	}
	return &pb.RevokeTokenResponse{}, s.do(ctx, &pb.Command{Do: &pb.Command_RevokeToken{RevokeToken: &pb.RevokeToken{Id: t.ID}}})
}

// read waits until this node knows the committed revision.
func (s *localService) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	return s.explain(s.cfg.Log.Barrier(ctx))
}

// Token makes a join token. Only the digest of its secret goes into the log.
func (s *localService) Token(ctx context.Context, req *pb.TokenRequest) (*pb.TokenResponse, error) {
	life, uses, err := tokenLimits(req)
	if err != nil {
		return nil, err
	}
	return s.makeToken(ctx, "", life, uses)
}

// makeToken makes a token whose id begins with mark.
func (s *localService) makeToken(ctx context.Context, mark string, life time.Duration, uses uint32) (*pb.TokenResponse, error) {
	tok, err := transport.NewToken(s.cfg.Identity.IssuerPEM())
	if err != nil {
		return nil, err
	}
	tok.ID = mark + tok.ID[len(mark):]
	expires := time.Now().Add(life)
	err = s.do(ctx, &pb.Command{Do: &pb.Command_PutToken{PutToken: &pb.PutToken{
		Id: tok.ID, SecretDigest: transport.SecretDigest(tok.Secret), ExpiresNs: expires.UnixNano(), Uses: uses,
	}}})
	if err != nil {
		return nil, err
	}
	return &pb.TokenResponse{Token: tok.String(), ExpiresNs: expires.UnixNano(), Uses: uses}, nil
}
