package lineage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/platform"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/transport/pair"
)

// Survivor stands before the services for joiners. It tells the Guard when a joiner with a valid credential
// answers at the address of a voter. It is safe for concurrent use.
type Survivor struct {
	pb.JoinServer
	pb.JoinInfoServer
	pb.JoinSecretServer
	Guard   *Guard
	judging sync.Mutex // one caller at a time may make this node read its log
}

// credentialCheck reports whether a log accepts a joiner, and returns the joiner's token if it has one.
type credentialCheck func(*machine.Machine) (token *pb.PutToken, valid bool)

// Join implements pb.JoinServer.
func (s *Survivor) Join(ctx context.Context, req *pb.JoinRequest) (*pb.JoinResponse, error) {
	if err := s.consider(ctx, tokenCheck(req.GetTokenId(), req.GetSecret())); err != nil {
		return nil, err
	}
	return s.JoinServer.Join(ctx, req)
}

// Describe implements pb.JoinInfoServer.
func (s *Survivor) Describe(ctx context.Context, req *pb.DescribeRequest) (*pb.DescribeResponse, error) {
	if err := s.consider(ctx, tokenCheck(req.GetTokenId(), req.GetSecret())); err != nil {
		return nil, err
	}
	return s.JoinInfoServer.Describe(ctx, req)
}

// RedeemSecret implements pb.JoinSecretServer.
func (s *Survivor) RedeemSecret(ctx context.Context, req *pb.RedeemSecretRequest) (*pb.RedeemSecretResponse, error) {
	binding, err := transport.SessionBinding(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.consider(ctx, secretCheck(binding, req.GetProof())); err != nil {
		return nil, err
	}
	return s.JoinSecretServer.RedeemSecret(ctx, req)
}

// consider looks for the node that the caller replaces. It returns nil if the call takes its usual way.
func (s *Survivor) consider(ctx context.Context, check credentialCheck) error {
	g, n, key := s.Guard, &s.Guard.node, pair.CallerKey(ctx)
	if key == "" || n.Visit || n.Log.Quorum() || !s.judging.TryLock() {
		return nil
	}
	defer s.judging.Unlock()
	log, err := n.Log.Replay(0, nil) // a node that has started without a leader has not applied its log
	if err != nil {
		n.Logger.Debug("cannot read the log for a joiner", "err", err)
		return nil
	}
	token, valid := check(log.Machine)
	if !valid || log.Machine.Format() < machine.UnattendedFormat {
		return nil
	}
	for _, c := range g.recent() {
		if c.silent && g.joinerAt(ctx, c.address(), key) {
			g.update(func() { g.forgetAt(c.address()) })
		}
	}
	voters := log.Machine.Voters()
	for _, m := range log.Machine.Members() {
		known, _ := n.Book.Address(m.ID)
		address := cmp.Or(known, m.Address)
		if len(voters) > 2 || m.ID == n.File.Node || !slices.Contains(voters, string(m.ID)) || !g.joinerAt(ctx, address, key) {
			continue
		}
		if unknown := pair.Unknown(ctx, log.Machine.Members(), n.Settings.Seeds); unknown != "" {
			return fmt.Errorf("this member does not know %s, so the cluster may have grown without it. Start that node, "+
				"take it off the list, or run `gatesync recover` on %s: %w", cluster.Excerpt(unknown), n.File.Name, cluster.ErrNoQuorum)
		}
		g.update(func() {
			g.forgetAt(address)
			g.replaced, g.replacedAt = replacement{Voter: m.ID, Token: token}, time.Now()
		})
		return fmt.Errorf("the member with the longest log takes the vote of %s over; try again in a moment. "+
			"If that member is lost, too, run `gatesync recover` on %s: %w", m.Name, n.File.Name, cluster.ErrNoQuorum)
	}
	return nil
}

// joinerAt reports whether the joiner with a key answers at an address.
func (g *Guard) joinerAt(ctx context.Context, address, key string) bool {
	_, member, err := transport.AskStandby(platform.With(ctx, g.node.Host), address, []byte(key), nil)
	return err == nil && !member
}

func (g *Guard) replacement() replacement {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.replacedAt) > meetingTTL {
		return replacement{}
	}
	return g.replaced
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
