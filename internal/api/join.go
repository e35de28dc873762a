package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/remedy"
	"github.com/gatesync/gatesync/internal/members/certificates"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/internal/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/transport/connset"
	"github.com/gatesync/gatesync/transport/minversion"
)

// maxClockSkew is the largest accepted difference between the clocks of a joining node and
// of this one.
const maxClockSkew = 5 * time.Minute

// joinTimeout bounds the commit that redeems a token.
const joinTimeout = 10 * time.Second

// joinLog has the methods of the log that the service uses.
type joinLog interface {
	Do(ctx context.Context, cmd *pb.Command) (*pb.Outcome, error)
	joinInfoLog
	Cluster() (id string, caCert, caKey []byte)
	Incarnation() cluster.Incarnation
	Removed(cluster.NodeID) bool
	Secrets() *pb.StoredSecrets
	Starts() []*pb.IncarnationStart
	Format() uint32
}

// JoinConfig holds the dependencies of the service for joining nodes.
type JoinConfig struct {
	// RootAccess returns the field of that name in the answer. It may be nil.
	RootAccess func() map[string]string

	Log        joinLog
	Ready      func(context.Context) error // waits until this node knows the cluster's trees
	TrustedCAs func() []byte               // the CA certificates that the members trust, in PEM
	Signer     certificates.Signer
	Addresses  func() []cluster.Member // the members with their latest addresses
	Now        func() time.Time
	Logger     *slog.Logger
	Refusals   *transport.Refusals
	// MembersMax is how many nodes take part in Raft. Further nodes become observers. With 0
	// there is no limit.
	MembersMax func() int
	// HoldsSeat reports whether a member of Raft counts towards MembersMax. If it is nil, all count.
	HoldsSeat func(cluster.Member) bool
	// ClusterRules returns the rules in the log. It may be nil.
	ClusterRules func() *pb.ClusterRules
	// Rules returns the rules of the trees that a joiner copies into its settings.
	Rules func() []*pb.TreeRules
	// Peers, Dial and Leader find out whether a member with a joiner's name or address answers.
	// Without Peers, no joiner takes a member's place.
	Peers  *peers.Heartbeats
	Dial   dialer
	Leader func() (cluster.NodeID, bool)
}

// joinServer admits nodes. A caller has no certificate yet, so everything that it says
// is checked. With a valid token it gets a certificate and becomes a member; the leader
// then adds it to Raft.
type joinServer struct {
	pb.UnimplementedJoinServer
	cfg JoinConfig
}

// NewJoin returns the service for joining nodes.
func NewJoin(cfg JoinConfig) pb.JoinServer { return &joinServer{cfg: cfg} }

// remoteHost is where a call comes from.
func remoteHost(ctx context.Context) string {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return ""
	}
	return connset.Host(p.Addr)
}

// Join redeems a token.
func (s *joinServer) Join(ctx context.Context, req *pb.JoinRequest) (*pb.JoinResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	res, err := s.join(ctx, req)
	if err != nil {
		s.cfg.Refusals.Note(remoteHost(ctx), "join", fmt.Errorf("%q at %q: %w", cluster.Excerpt(req.GetName()), cluster.Excerpt(req.GetAddress()), err))
		return nil, err
	}
	logger := s.cfg.Logger
	if res.GetPredecessor() != "" {
		logger = logger.With("replaces", res.GetPredecessor())
	}
	logger.Info("a node has joined", "name", res.GetName(), "address", req.GetAddress(), "id", req.GetNodeId())
	return res, nil
}

func (s *joinServer) join(ctx context.Context, req *pb.JoinRequest) (*pb.JoinResponse, error) {
	if err := s.plausible(req); err != nil {
		return nil, err
	}
	if err := s.cfg.Ready(ctx); err != nil {
		return nil, fmt.Errorf("this member has not read the cluster's log yet; try again in a moment: %w", cluster.ErrNoQuorum)
	}
	clusterID, _, caKey := s.cfg.Log.Cluster()
	if err := s.fits(req, clusterID); err != nil {
		return nil, err
	}
	predecessor, err := s.predecessor(ctx, req)
	if err != nil {
		return nil, err
	}
	member, replaced := s.newMember(req, predecessor), ""
	if predecessor != nil {
		replaced = string(predecessor.ID)
	}
	caPEM := s.cfg.TrustedCAs()
	var certPEM []byte
	switch {
	case len(caKey) > 0 && len(req.GetCsrDer()) > 0:
		certPEM, caPEM, err = s.cfg.Signer.Admit(cluster.NodeID(req.GetNodeId()), member.GetName(), req.GetCsrDer())
		if err != nil {
			return nil, invalid("the joiner's key cannot be signed: %v", err)
		}
		if member.Key, err = transport.KeyOfRequest(req.GetCsrDer()); err != nil {
			return nil, invalid("%v", err)
		}
	case len(caKey) == 0 && len(req.GetCsrDer()) > 0:
		return nil, refused("this cluster uses certificates of its own PKI: bring this node's with --tls-ca, --tls-cert and --tls-key")
	}
	out, err := s.cfg.Log.Do(ctx, &pb.Command{Do: &pb.Command_UseToken{UseToken: &pb.UseToken{
		Id: req.GetTokenId(), SecretDigest: transport.SecretDigest(req.GetSecret()), Member: member, Predecessor: replaced,
	}}})
	if err != nil {
		return nil, err
	}
	switch err := machine.OutcomeErr(out); {
	case isCode(err, machine.CodeRemoved):
		return nil, cluster.ErrNotMember // of a join that was interrupted, see Join
	case isCode(err, machine.CodeMemberExists):
		if member.Follower, err = s.admittedBefore(ctx, req, member.GetName()); err != nil {
			return nil, err
		}
	case isCode(err, machine.CodePlaceTaken):
		return nil, status.Error(codes.Unavailable, err.Error())
	case err != nil:
		return nil, denied("%s", tokenAdvice(err))
	}
	res := &pb.JoinResponse{
		Incarnation: uint64(s.cfg.Log.Incarnation()),
		ClusterId:   clusterID, CertPem: certPEM, CaPem: caPEM, ClockNs: s.cfg.Now().UnixNano(),
		Members: s.knownMembers(), Follower: member.GetFollower(), Rules: s.cfg.Rules(), Name: member.GetName(), Predecessor: replaced,
		FormerWasKept: !s.cfg.Log.Removed(cluster.NodeID(req.GetFormer().GetId())),
	}
	if s.cfg.RootAccess != nil {
		res.RootAccess = s.cfg.RootAccess()
	}
	if s.cfg.ClusterRules != nil {
		res.ClusterRules = s.cfg.ClusterRules()
	}
	for _, t := range s.cfg.Log.Trees() {
		res.Trees = append(res.Trees, &pb.PutTree{Name: t.Name, Id: t.ID, Generation: t.Generation})
	}
	return res, nil
}

// admittedBefore checks a joiner that is a member already: the answer to its join was lost, and
// it comes with another token. It needs the member's key and name, and a token that is still good.
// The result says whether that member is an observer.
func (s *joinServer) admittedBefore(ctx context.Context, req *pb.JoinRequest, name string) (follower bool, err error) {
	if err := s.cfg.Log.Barrier(ctx); err != nil {
		return false, err
	}
	if err := s.cfg.Log.CheckToken(req.GetTokenId(), transport.SecretDigest(req.GetSecret()), req.GetNodeId()); err != nil {
		return false, denied("%s", tokenAdvice(err))
	}
	m, ok := cluster.Find(s.cfg.Log.Members(), cluster.NodeID(req.GetNodeId()))
	if !ok {
		return false, cluster.ErrNotMember
	}
	if len(req.GetCsrDer()) == 0 || m.Name != name { // plausible has compared the key with the id
		return false, denied(
			"an earlier join has made this node the member %s: run %s, then join with a new token",
			m.Name, remedy.At(remedy.AMember, "gatesync remove "+m.Name))
	}
	return m.Role == cluster.Follower, nil
}

// follower reports whether a joining node becomes an observer. It does if it asks for that,
// or if Raft already has as many living members as the settings allow.
func (s *joinServer) follower(req *pb.JoinRequest) bool {
	seated := lists.Filter(s.cfg.Log.Members(), func(m cluster.Member) bool {
		return m.Role != cluster.Follower && string(m.ID) != req.GetNodeId() && (s.cfg.HoldsSeat == nil || s.cfg.HoldsSeat(m))
	})
	most := s.cfg.MembersMax()
	return req.GetFollower() || most > 0 && len(seated) >= most
}

// plausible checks the joiner's words on their own.
func (s *joinServer) plausible(req *pb.JoinRequest) error {
	switch {
	case minversion.TooOld(req.GetVersion(), req.GetFormat()):
		const advice = "install the version that the members run; the token is still good"
		return invalid("%v", &minversion.Error{Who: "the joining node", Version: req.GetVersion(), Advice: advice})
	case req.GetFormat() < s.cfg.Log.Format():
		return invalid("the joining gatesync %s is too old for this cluster, whose log is of format %d: it knows formats up to %d: "+
			"install the version that the members run; the token is still good",
			req.GetVersion(), s.cfg.Log.Format(), req.GetFormat())
	case !cluster.IsNodeID(req.GetNodeId()):
		return invalid("%q is not a node id", req.GetNodeId())
	case !cluster.IsName(req.GetName()):
		return invalid("%q is not a node name", req.GetName())
	case len(req.GetStore()) == 0 || len(req.GetStore()) > 64:
		return invalid("%q is not the id of a blob store", req.GetStore())
	case len(req.GetAddress()) > cluster.MaxAddress:
		return invalid("an address of %d bytes", len(req.GetAddress()))
	}
	// A token admits the node that used it a second time, because the node may not have
	// received the first answer. The id of that node comes from its key. So a stranger who
	// finds a used token cannot get a certificate with it.
	if len(req.GetCsrDer()) > 0 {
		id, err := transport.IDOfKey(req.GetCsrDer())
		if err != nil {
			return invalid("%v", err)
		}
		if string(id) != req.GetNodeId() {
			return invalid("the joining gatesync %s chose an id (%s) that is not its key's: install the version that the members run, and "+
				"join again; the token is still good", cluster.Excerpt(req.GetVersion()), req.GetNodeId())
		}
	}
	here, there := s.cfg.Now(), time.Unix(0, req.GetClockNs())
	if off := there.Sub(here).Abs(); off > maxClockSkew {
		return refused(
			"the joining node's clock says %s, this member's clock says %s: they differ by %s, at most %s is allowed. Set both right (NTP), then join again; the token is still good",
			there.UTC().Format(time.RFC3339), here.UTC().Format(time.RFC3339), off.Round(time.Second), maxClockSkew)
	}
	return nil
}

// fits checks that the cluster has the joiner's trees. Like a member, a joiner need not have all.
func (s *joinServer) fits(req *pb.JoinRequest, clusterID string) error {
	for _, c := range req.GetRootClusters() {
		if c != clusterID {
			return refused(
				"a tree's directory on the joining node belongs to cluster %s, this is cluster %s: choose another directory, or remove the .gatesync directory in it if that cluster does not use it any more", c, clusterID)
		}
	}
	if isReturning := req.GetFormer() != nil && len(req.GetRootClusters()) > 0; isReturning && !s.isFromLaterBackup(req.GetFormer()) {
		return nil // the members may have been restored to a state without its trees, which it brings back
	}

	known := trees.Names(s.cfg.Log, "")
	extra := slices.DeleteFunc(slices.Clone(req.GetTrees()), func(name string) bool { return slices.Contains(known, name) })
	if len(extra) == 0 {
		return nil
	}
	say := fmt.Sprintf("this cluster keeps the trees %s; it does not know %s", strings.Join(known, ", "), strings.Join(extra, ", "))
	return status.Error(codes.FailedPrecondition, say+": name each with --tree NAME=PATH, as in the command that `gatesync token` prints. "+
		"A new tree is first added on a member, with `gatesync trees add`")
}

// tokenAdvice adds to the machine's error what the operator can do.
func tokenAdvice(err error) string {
	fresh := "make a new one with " + remedy.At(remedy.AMember, "gatesync token").String()
	switch {
	case isCode(err, machine.CodeTokenExpired):
		return "the token has expired: " + fresh
	case isCode(err, machine.CodeTokenUsedUp):
		return "the token was used up: " + fresh
	case isCode(err, machine.CodeTokenUnknown):
		return "this cluster does not know the token (it has expired, was revoked, or ended with the removal of a member): " + fresh
	case isCode(err, machine.CodeTokenSecret):
		return "the token's secret is wrong: copy it again as a whole, or " + fresh
	}
	return err.Error()
}

// isCode reports whether the cluster refused a command for the given reason.
func isCode(err error, code machine.Code) bool {
	var o *machine.OutcomeError
	return errors.As(err, &o) && o.Code == code
}

// knownMembers lists the members for a joiner, each with its newest address and with the format
// of the log that it understands. The addresses can still include a member that the joiner has just
// replaced. It gets the log's format, because the joiner would take it for an old release otherwise.
func (s *joinServer) knownMembers() []*pb.Member {
	known, logged := s.cfg.Addresses(), s.cfg.Log.Members()
	for i := range known {
		m, _ := cluster.Find(logged, known[i].ID)
		known[i].Format = max(m.Format, s.cfg.Log.Format())
	}
	return peers.ToMessages(known)
}
