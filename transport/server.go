package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/base/tasks"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/transport/connset"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// Config holds the settings and the dependencies of a Server.
type Config struct {
	Listen    string // host:port
	Identity  *Identity
	ClusterID string
	Self      cluster.NodeID
	// Resolve returns the address of a node. It is called for each connection
	// attempt.
	Resolve func(cluster.NodeID) (addr string, ok bool)
	// Found and Failed are called after each attempt to connect to a member, so
	// that Resolve can return another address.
	Found, Failed func(id cluster.NodeID, addr string)
	// Arrived is called when a member has connected for calls, which it does at its start. It may
	// be nil and must not block.
	Arrived func()
	// Member reports whether a node is a member. It is called for each handshake,
	// call and message, so it must be fast. A node whose log is behind must
	// return true for nodes that it does not know yet, because otherwise it could
	// never read the log: the certificate admits them. nil admits every node with
	// a certificate.
	Member func(cluster.NodeID) bool
	// KeyOf returns the digest of a member's key, or "" if that is not known. A certificate
	// for that member with another key is refused. It may be nil.
	KeyOf func(cluster.NodeID) string
	// Postponed reports whether a caller has to try again later. It may be nil.
	Postponed func(cluster.NodeID) bool
	// Lookup finds a node by the common name of its certificate, with an own
	// PKI whose certificates hold no gatesync URI. May be nil otherwise.
	Lookup func(name string) (cluster.NodeID, bool)
	// Formats refuses nodes whose log formats do not fit. The zero value accepts
	// all nodes.
	Formats Formats
	// Instance is this run of this node. Instances judges the runs of the others;
	// nil accepts all of them.
	Instance  Instance
	Instances *Instances
	// Proof says that the incarnation of Instance exists (CA.SignLife); "" where
	// this node cannot prove it. It is asked at each handshake. May be nil.
	Proof func() string
	// Refused is called when a member refuses this node: with an
	// *IncarnationError if the cluster has a newer incarnation, and otherwise
	// with a *TwinError or a *WentBackError. It may be nil and must not block.
	Refused func(error)
	// Outsider is called after a handshake, in either direction, in which a node with this cluster's
	// id and another incarnation was refused as no member. It may be nil and must not block.
	Outsider func(id cluster.NodeID, addr string, in cluster.Incarnation)
	// Compare begins the comparison of logs with a node, in each handshake. dialed is "" for a caller. It may be nil.
	Compare func(peer cluster.NodeID, dialed string) (Comparison, error)
	// Arbiter is for handshakes that end without a comparison. Refused hears only of the incarnations in these.
	Arbiter Arbiter      // may be nil
	Log     *slog.Logger // nil: silent
	// Now is the clock that certificates are judged by; nil: the system's.
	Now func() time.Time
	// MemoryBudget is how many bytes this process may use; 0: any amount. It sizes the windows of members.
	MemoryBudget int64
	// Host is the machine; the zero value is the real one.
	Host platform.Host

	HandshakeTimeout time.Duration // 0: 10 s
	MaxHandshakes    int           // at a time; 0: 128. A further one closes the oldest.
	MaxJoins         int           // connections of joiners at a time; 0: 32. A further one closes the oldest without a call.
}

// Server is the one port of a node, and its connections to the others.
type Server struct {
	cfg      Config
	listener net.Listener
	members  *grpc.Server
	joins    *grpc.Server
	toGRPC   *handoff
	toJoin   *handoff
	raft     *streamLayer
	pending  *connset.Set // handshakes
	joiners  *connset.Set
	refusals *Refusals
	peers    peers
	links    linkstate.Links
	live     connset.Set // of members, in both directions

	running context.Context // until halt
	halt    context.CancelFunc
	tasks   tasks.Group // Run and everything it starts
}

// Listen opens the port. Nothing is accepted before Run; Dial and Raft().Dial
// work at once.
func Listen(cfg Config) (*Server, error) {
	if cfg.Identity == nil || cfg.ClusterID == "" || cfg.Self == "" {
		return nil, errors.New("transport: an identity, a cluster id and a node id are needed")
	}
	if cfg.Member == nil {
		cfg.Member = func(cluster.NodeID) bool { return true }
	}
	if cfg.Proof == nil {
		cfg.Proof = func() string { return "" }
	}
	if cfg.Resolve == nil {
		cfg.Resolve = func(cluster.NodeID) (string, bool) { return "", false }
	}
	if cfg.Found == nil {
		cfg.Found = func(cluster.NodeID, string) {}
	}
	if cfg.Failed == nil {
		cfg.Failed = func(cluster.NodeID, string) {}
	}
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.HandshakeTimeout <= 0 {
		cfg.HandshakeTimeout = defaultHandshakeTimeout
	}
	if cfg.MaxHandshakes <= 0 {
		cfg.MaxHandshakes = 128
	}
	if cfg.MaxJoins <= 0 {
		cfg.MaxJoins = 32
	}
	l, err := cfg.Host.Listen("tcp", cfg.Listen)
	if err != nil {
		return nil, config.ListenError("`listen` (gatesync.yaml)", cfg.Listen, err)
	}
	refusals := NewRefusals(cfg.Log)
	s := &Server{
		cfg: cfg, listener: l, refusals: refusals,
		members: newMemberServer(cfg.Member, refusals, windowFor(cfg.MemoryBudget)), joins: newJoinServer(),
		toGRPC: newHandoff(l.Addr()), toJoin: newHandoff(l.Addr()),
		pending: &connset.Set{Max: cfg.MaxHandshakes}, joiners: &connset.Set{Max: cfg.MaxJoins, Spare: isJoining},
	}
	s.running, s.halt = context.WithCancel(context.Background())
	s.raft = &streamLayer{handoff: newHandoff(idAddr(cfg.Self)), server: s}
	s.peers = peers{open: s.openPeer, links: map[cluster.NodeID]*peerLink{}}
	return s, nil
}

// Addr is where the server listens.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// GRPC is the server that members call: register services before Run.
func (s *Server) GRPC() *grpc.Server { return s.members }

// JoinGRPC is the server that joiners call, without a certificate: register
// Join, and nothing else, before Run.
func (s *Server) JoinGRPC() *grpc.Server { return s.joins }

// Refusals returns the log of refusals of the server. Handlers may use it, too.
func (s *Server) Refusals() *Refusals { return s.refusals }

// Raft returns the network for Raft, whose addresses are node ids.
func (s *Server) Raft() raft.StreamLayer { return s.raft }

// Run accepts connections until ctx ends or Close is called, and then returns
// nil. It returns an error if the port is not usable any more. It must be called
// only once.
func (s *Server) Run(ctx context.Context) error {
	if !s.tasks.Enter() {
		return ErrClosed
	}
	defer s.tasks.Leave()
	defer context.AfterFunc(ctx, s.halt)()
	accepted := make(chan error, 1)
	if !s.tasks.Go(func() {
		accepted <- s.accept()
		s.halt()
	}) {
		return ErrClosed
	}
	s.tasks.Go(func() { _ = s.members.Serve(s.toGRPC) })
	s.tasks.Go(func() { _ = s.joins.Serve(s.toJoin) })
	pulse.Idle(ctx)
	<-s.running.Done()
	s.shut()
	return <-accepted
}

// Close ends everything and waits. Connections are closed, and the contexts of
// handlers end, so handlers must obey them.
func (s *Server) Close() error {
	s.halt()
	s.shut()
	s.tasks.Close()
	return nil
}

// shut closes everything that blocks. It may be called more than once.
func (s *Server) shut() {
	_ = s.listener.Close()
	s.pending.Close()
	_ = s.raft.Close()
	_ = s.toGRPC.Close()
	_ = s.toJoin.Close()
	s.peers.close()
	s.members.Stop()
	s.joins.Stop()
}

// accept takes connections and never waits for any of them.
func (s *Server) accept() error {
	retry := backoff.Backoff{First: 10 * time.Millisecond, Max: time.Second}
	pause := func(err error) time.Duration {
		delay := retry.Next()
		s.cfg.Log.Warn("cannot accept a connection, trying again", "error", err, "in", delay)
		return jitter(delay)
	}
	err := s.pending.Accept(s.running, s.listener, pause, func(c net.Conn) {
		retry.Reset()
		if !s.tasks.Go(func() { defer s.pending.Remove(c); s.admit(c) }) {
			_ = c.Close()
		}
	})
	if err != nil {
		return fmt.Errorf("listen on %s: %w", s.cfg.Listen, err)
	}
	return nil
}
