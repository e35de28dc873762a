package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback"
	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/members/leader"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/internal/rollout/handover"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/internal/trees/export"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// localLog has the methods of the log that the service uses.
type localLog interface {
	commonLog
	export.Log
	Revision() manifest.Revision
	CaughtUp() bool
	Quorum() bool
	Tokens() []machine.Token
	TreesOf(node string) *pb.MemberTrees
	Secrets() *pb.StoredSecrets
	Locks() []*pb.Lock
	Shares(tree string) cluster.Shares
	TakenBack(tree string) (last manifest.Commit, later int)
	TookBack(tree string, after manifest.Revision) bool
	History(tree string, from manifest.Revision, limit int) []manifest.Commit
	Freeze() *machine.Frozen
}

// commonLog has the methods of the log that serve both commands and other members.
type commonLog interface {
	Forgotten() []cluster.Member
	machine.Log
	Members() []cluster.Member
	Leader() (cluster.NodeID, bool)
	Cluster() (id string, caCert, caKey []byte)
	Authorities() machine.Authorities
	Trees() []machine.TreeInfo
	View(tree string) (manifest.View, bool)
	Watch() (ch <-chan struct{}, stop func())
	Format() uint32
	Barrier(ctx context.Context) error
}

// LocalConfig holds the dependencies of the service for local commands.
type LocalConfig struct {
	Started time.Time // when the node was opened
	// StartRevision is the revision that its log had then.
	StartRevision manifest.Revision
	// Handover returns the gateways of a tree as a release sees them. If it is nil, none leaves the balancer for one.
	Handover func(manifest.View) handover.Situation

	Self          cluster.NodeID
	Name, Version string // of this node, for backups
	Log           localLog
	Dial          dialer
	Peers         *peers.Heartbeats
	Trees         *trees.Set
	Blobs         *content.Store
	Carrier       *content.Carrier
	Identity      *transport.Identity
	SSHTargets    *SSHTargets
	Proposals     changesetLog // the log, with a count of the results
	Explain       *Explainer
	Drain         *Drain
	Leaving       *Leaving
	Dir           datadir.Dir
	Movers        *relocate.Movers
	Rules         *Rules
	Router        *remote.Router // nil without a daemon
	Logger        *slog.Logger

	// WaitApplied waits until this node has applied a revision, and returns the
	// newest one that it has.
	WaitApplied func(ctx context.Context, rev manifest.Revision) (manifest.Revision, error)
	// LockAnswered gets each committed request of `gatesync lock`, and the lock after it. It may be nil.
	LockAnswered func(context.Context, *pb.PutLock, *pb.Lock) error
	// Lacking describes the content that this node waits for and no live member has.
	Lacking func() []string
	// GatewaysOf returns the trees for which a member was last heard to have a gateway, or nil if that is unknown.
	GatewaysOf func(cluster.NodeID) []string
	// LacksDaemon reports whether a member runs single commands instead of a daemon. Handover needs it.
	LacksDaemon func(cluster.Member) bool
	// KnowsCommitted reports whether this node has read all entries of its log that it
	// ever knew to be committed.
	KnowsCommitted func() bool
	// LogRead reports whether this node has caught up with a leader once since its start.
	LogRead func() bool
	// Diverged returns an error while this node's state is not the cluster's. It may be nil.
	Diverged func() error
	// Traffic counts the bytes that all carriers have received and sent since the start.
	Traffic      func() (in, out fallback.Moved)
	Status       func(ctx context.Context) (status.Status, error)
	LastHour     func() *status.LastHour
	Targets      func() []status.TargetStatus
	Certificates func() []leader.CAMember
	Work         *work.Board // on which long commands say how far they are
	// Idle is set if the trees only answer questions (syncer.Syncer.RunIdle).
	Idle bool
	// Settings returns the settings in force. If reload is set, it first applies those that can
	// change without a restart.
	Settings func(reload bool) (status.Settings, error)
	// CheckSettings returns the error with which a reload of this settings file would fail now. It may be nil.
	CheckSettings func(text []byte) error

	// CompareTarget is target.Upkeep.Compare. It may be nil.
	CompareTarget func(ctx context.Context, name string) error
}

// errIdle answers a wait for trees that do not run.
var errIdle = errors.New("no daemon is running, so they wait for the next resync")

// localService answers the commands on this machine. Every user who may open the socket may do
// everything.
type localService struct {
	pb.UnimplementedLocalServer
	cfg LocalConfig

	definitions definitions
}

// NewLocal returns the service for the commands on this machine.
func NewLocal(cfg LocalConfig) pb.LocalServer { return &localService{cfg: cfg} }

// dialer connects to members by id.
type dialer interface {
	Dial(ctx context.Context, id cluster.NodeID) (*grpc.ClientConn, error)
}

// Status returns the state of this node, and of the cluster as this node sees it.
func (s *localService) Status(ctx context.Context, req *pb.StatusRequest) (*pb.StatusResponse, error) {
	isConfirmed := req.GetConfirmQuorum() && s.confirmQuorum(ctx)
	st, err := s.cfg.Status(ctx)
	if err != nil {
		return nil, err
	}
	st.Quorum = st.Quorum || isConfirmed
	if req.GetLastHour() {
		st.LastHour = s.cfg.LastHour()
	}
	b, err := json.Marshal(st)
	return &pb.StatusResponse{Json: b}, err
}

// confirmQuorum reports whether a majority answers now. A busy machine misses heartbeats, and a leader notices a cut late.
func (s *localService) confirmQuorum(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, currentTimeout)
	defer cancel()
	return s.cfg.Log.Barrier(ctx) == nil
}

// commandTimeout bounds a command that a person waits for.
const commandTimeout = 10 * time.Second

func (s *localService) do(ctx context.Context, cmd *pb.Command) error {
	return s.explain(machine.Commit(ctx, s.cfg.Log, commandTimeout, cmd))
}

// explain turns a time-out without a quorum into the reason for it.
func (s *localService) explain(err error) error {
	if errors.Is(err, context.DeadlineExceeded) && !s.cfg.Log.Quorum() || errors.Is(err, cluster.ErrNoQuorum) && s.isOutside() {
		return s.noQuorum()
	}
	return err
}

// noQuorum returns the reason why this node cannot commit anything.
func (s *localService) noQuorum() error {
	if s.cfg.Peers.Disowned() {
		const advice = "to come back, stop its daemon; then " + cluster.JoinAgain
		return fmt.Errorf("this node was removed from the cluster: %s: %w", advice, cluster.ErrNotMember)
	}
	if s.hasOldCA() {
		return fmt.Errorf("the cluster has another CA than this node: to come back, stop its daemon; then "+cluster.JoinAgain+": %w",
			cluster.ErrNotMember)
	}
	return cluster.ErrNoQuorum
}

// isOutside reports whether the members run, and refuse this node.
func (s *localService) isOutside() bool { return s.cfg.Peers.Disowned() || s.hasOldCA() }

// hasOldCA reports whether a voter answers with another CA, and no member with this node's.
func (s *localService) hasOldCA() bool {
	isRefused := false
	for _, m := range s.cfg.Log.Members() {
		heard, isAlive := s.cfg.Peers.Last(m.ID)
		if isAlive && m.ID != s.cfg.Self {
			return false
		}
		isRefused = isRefused || m.Votes() && transport.HasOtherCA(heard.Err)
	}
	return isRefused
}

// Settings returns the settings that are in force.
func (s *localService) Settings(ctx context.Context, req *pb.SettingsRequest) (*pb.SettingsResponse, error) {
	if req.GetForMember() {
		return s.settingsForMember(ctx)
	}
	if len(req.GetProposed()) > 0 && s.cfg.CheckSettings != nil {
		refusal := ""
		if err := s.cfg.CheckSettings(req.GetProposed()); err != nil {
			refusal = strings.ToValidUTF8(err.Error(), "?")
		}
		return &pb.SettingsResponse{Refusal: &refusal}, nil
	}
	if req.GetConfigOnly() && !req.GetReload() && s.cfg.Rules != nil {
		cfg := s.cfg.Rules.Settings()
		cfg.HTTPToken, cfg.HTTPTokenAlways, cfg.Notify = "", false, ""
		b, err := settingsJSON(ctx, cfg)
		return &pb.SettingsResponse{Config: b}, err
	}
	r, err := s.cfg.Settings(req.GetReload())
	if err != nil {
		return nil, err
	}
	b, err := settingsJSON(ctx, r)
	return &pb.SettingsResponse{Json: b}, err
}
