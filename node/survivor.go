package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/platform"
	"github.com/gatesync/gatesync/internal/policy/pair"
	"github.com/gatesync/gatesync/node/internal/lineage"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/wait"
)

// survivor stands before the services for joiners. It recovers a pair when a joiner with a valid credential
// answers at the address of the voter. It is safe for concurrent use.
type survivor struct {
	pb.JoinServer
	pb.JoinInfoServer
	pb.JoinSecretServer
	node    *servers
	judging sync.Mutex // one caller at a time may make this node read its log
}

// credentialCheck reports whether a log accepts a joiner, and returns the joiner's token if it has one.
type credentialCheck func(*machine.Machine) (token *pb.PutToken, valid bool)

// Join implements pb.JoinServer.
func (s *survivor) Join(ctx context.Context, req *pb.JoinRequest) (*pb.JoinResponse, error) {
	if err := s.consider(ctx, tokenCheck(req.GetTokenId(), req.GetSecret())); err != nil {
		return nil, err
	}
	return s.JoinServer.Join(ctx, req)
}

// Describe implements pb.JoinInfoServer.
func (s *survivor) Describe(ctx context.Context, req *pb.DescribeRequest) (*pb.DescribeResponse, error) {
	if err := s.consider(ctx, tokenCheck(req.GetTokenId(), req.GetSecret())); err != nil {
		return nil, err
	}
	return s.JoinInfoServer.Describe(ctx, req)
}

// RedeemSecret implements pb.JoinSecretServer.
func (s *survivor) RedeemSecret(ctx context.Context, req *pb.RedeemSecretRequest) (*pb.RedeemSecretResponse, error) {
	binding, err := transport.SessionBinding(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.consider(ctx, secretCheck(binding, req.GetProof())); err != nil {
		return nil, err
	}
	return s.JoinSecretServer.RedeemSecret(ctx, req)
}

// consider begins the recovery if the caller replaces the voter. It returns nil if the call takes its usual way.
func (s *survivor) consider(ctx context.Context, check credentialCheck) error {
	n, key := s.node, pair.CallerKey(ctx)
	if key == "" || n.opts.Visit || n.log.Quorum() || !s.judging.TryLock() {
		return nil
	}
	defer s.judging.Unlock()
	log, err := n.log.Replay(0, nil) // a node that has started without a leader has not applied its log
	if err != nil {
		n.logger.Debug("cannot read the log for a joiner", "err", err)
		return nil
	}
	voter, isPair := pair.Other(log.Machine.Members(), n.file.Node)
	token, valid := check(log.Machine)
	votes := slices.Contains(log.Machine.Voters(), string(voter.ID))
	if !isPair || !votes || !valid || log.Machine.Format() < machine.UnattendedFormat || !s.replaced(ctx, voter, key) {
		return nil
	}
	if address := pair.Unknown(ctx, log.Machine.Members(), n.cfg.Seeds); address != "" {
		return fmt.Errorf("this member does not know %s, so the cluster may have grown without it. Start that node, "+
			"take it off the list, or run `gatesync recover` on %s: %w", cluster.Excerpt(address), n.file.Name, cluster.ErrNoQuorum)
	}
	view, err := n.pairView()
	if err != nil {
		return err
	}
	why := "an empty machine with a valid credential answers at the address of " + voter.Name
	n.recoverAfter(ctx, &recoveryError{why: why, token: token, takeover: view.Takeover()})
	return fmt.Errorf("this member takes the vote of %s over; try again in a moment: %w", voter.Name, cluster.ErrNoQuorum)
}

// replaced reports whether the joiner with a key answers at the voter's address, the voter nowhere else,
// and no other node knows a leader.
func (s *survivor) replaced(ctx context.Context, voter cluster.Member, key string) bool {
	n := s.node
	address, known := n.book.Address(voter.ID)
	if !known {
		address = voter.Address
	}
	if _, member, err := transport.AskStandby(platform.With(ctx, n.opts.Host), address, []byte(key), nil); err != nil || member {
		return false
	}
	if wait.For(ctx, lineage.SurveyDelay-time.Since(n.started)) != nil {
		return false
	}
	answers, err := n.peers.Probe(ctx, voter.ID, 0)
	return err == nil && !answers && !n.log.Quorum() && !n.lineage.Load().LedElsewhere()
}

func tokenCheck(id string, secret []byte) credentialCheck {
	return func(m *machine.Machine) (*pb.PutToken, bool) {
		now, digest := time.Now().UnixNano(), transport.SecretDigest(secret)
		for _, t := range m.Tokens(now) {
			if t.ID == id && m.CheckToken(id, digest, "", now) == nil {
				return &pb.PutToken{Id: id, SecretDigest: digest, ExpiresNs: t.Expires, Uses: uint32(t.Uses - len(t.UsedBy))}, true
			}
		}
		return nil, false
	}
}

func secretCheck(binding, proof []byte) credentialCheck {
	return func(m *machine.Machine) (*pb.PutToken, bool) {
		return nil, slices.ContainsFunc(m.Secrets().GetSecrets(), func(stored *pb.StoredSecret) bool {
			v := transport.SecretVerifier{JoinKey: stored.GetJoinKey(), MemberKey: stored.GetMemberKey()}
			return v.Accepts(binding, proof) && machine.SecretErr(stored, time.Now().UnixNano()) == nil
		})
	}
}
