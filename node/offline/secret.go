package offline

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// deriveTimeout is the time for deriving the keys of a secret. That takes seconds on a throttled processor.
const deriveTimeout = 30 * time.Second

// joinToken returns the token with which a node joins. The secret comes first, because a
// token may have expired.
func joinToken(ctx context.Context, o JoinOptions) (transport.Token, error) {
	if o.Secret.IsZero() {
		return transport.ParseToken(o.Token)
	}
	tok, err := RedeemSecret(ctx, o.Via, o.Secret)
	if err != nil && o.Token != "" {
		return transport.ParseToken(o.Token)
	}
	return tok, err
}

// RedeemSecret gets a token for one node from the member at via, which proves that its cluster
// has the secret. The token is valid for two minutes. A wrong secret is refused with
// codes.PermissionDenied, like a wrong token.
func RedeemSecret(ctx context.Context, via string, secret transport.Secret) (transport.Token, error) {
	ctx, cancel := context.WithTimeout(ctx, deriveTimeout+admitTimeout)
	defer cancel()
	return secret.Redeem(ctx, via, func(conn *grpc.ClientConn, proof []byte) (string, []byte, error) {
		ctx, cancel := context.WithTimeout(ctx, admitTimeout)
		defer cancel()
		res, err := pb.NewJoinSecretClient(conn).RedeemSecret(ctx, &pb.RedeemSecretRequest{Proof: proof})
		if err != nil {
			err = fmt.Errorf("%s did not admit this node: %w", via, err)
		}
		return res.GetToken(), res.GetProof(), err
	})
}

// secretCommands returns the commands that give a new cluster its secret, if it has one.
func secretCommands(secret transport.Secret, clusterID string) ([]*pb.Command, error) {
	if secret.IsZero() {
		return nil, nil
	}
	v, err := secret.Verifier(clusterID)
	if err != nil {
		return nil, err
	}
	put := &pb.PutSecret{JoinKey: v.JoinKey, MemberKey: v.MemberKey}
	return []*pb.Command{{Format: machine.MaxFormat, Do: &pb.Command_PutSecret{PutSecret: put}}}, nil
}
