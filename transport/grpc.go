package transport

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/transport/connset"
	"github.com/gatesync/gatesync/transport/stall"
)

const (
	// maxMessage is the largest size of one response.
	maxMessage = 4 << 20
	// maxRequest bounds one message of a member. It is twice the size of the
	// largest ones, which are a message of pieces and an offer. Each stream may
	// hold one such message in part.
	maxRequest = 640 << 10
	// maxJoinRequest bounds one message of an unknown caller.
	maxJoinRequest = 64 << 10
	// maxHeader bounds a call's headers, as they are unpacked.
	maxHeader  = 16 << 10
	maxStreams = 256 // per connection

	keepaliveInterval = 10 * time.Second
	keepaliveTimeout  = 5 * time.Second
	connectTimeout    = 5 * time.Second // for each step of a connection attempt
)

// caller is the identity that gRPC stores for a connection after its handshake.
type caller struct {
	credentials.CommonAuthInfo
	id   cluster.NodeID
	conn *peerConn
}

func (caller) AuthType() string { return "gatesync" }

// Peer returns the member that has called a handler of Server.GRPC.
func Peer(ctx context.Context) (cluster.NodeID, bool) {
	c := callerOf(ctx)
	return c.id, c.id != ""
}

func callerOf(ctx context.Context) (c caller) {
	if p, ok := peer.FromContext(ctx); ok {
		c, _ = p.AuthInfo.(caller)
	}
	return c
}

func (c caller) host() string {
	if c.conn == nil {
		return ""
	}
	return connset.HostOf(c.conn)
}

// isJoining reports whether a joiner waits for its answer.
func isJoining(c net.Conn) bool {
	p, ok := c.(*peerConn)
	return ok && p.busy.Load() > 0
}

// securedCredentials implements gRPC's credentials for connections that are secured and identified already,
// as *peerConn.
type securedCredentials struct{}

func (securedCredentials) ClientHandshake(_ context.Context, _ string, c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return securedCredentials{}.ServerHandshake(c)
}

func (securedCredentials) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	pc, ok := c.(*peerConn)
	if !ok {
		return nil, nil, errors.New("transport: a connection without an identity")
	}
	return pc, caller{CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}, id: pc.peer, conn: pc}, nil
}

func (securedCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}
func (securedCredentials) Clone() credentials.TransportCredentials { return securedCredentials{} }
func (securedCredentials) OverrideServerName(string) error         { return nil }

// serverOptions are the options of both gRPC servers. They have no compression,
// because gRPC knows only the compressors that a program links, and this program
// links none.
func serverOptions() []grpc.ServerOption {
	return append(StatusServerOptions(),
		grpc.Creds(securedCredentials{}),
		grpc.WaitForHandlers(true), // Close waits for the handlers
		grpc.MaxSendMsgSize(maxMessage), grpc.MaxHeaderListSize(maxHeader),
		grpc.ConnectionTimeout(defaultHandshakeTimeout), // of HTTP/2's own
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: keepaliveInterval / 2, PermitWithoutStream: true}),
	)
}

// newMemberServer is the server for members.
func newMemberServer(member func(cluster.NodeID) bool, refusals *Refusals, window int32) *grpc.Server {
	check := func(ctx context.Context) error {
		id, ok := Peer(ctx)
		if !ok || !member(id) {
			return ToStatus(cluster.ErrNotMember)
		}
		return nil
	}
	return grpc.NewServer(append(serverOptions(),
		grpc.MaxConcurrentStreams(maxStreams), grpc.MaxRecvMsgSize(maxRequest),
		grpc.InitialWindowSize(window), grpc.InitialConnWindowSize(connWindows*window),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: keepaliveInterval, Timeout: keepaliveTimeout}),
		grpc.StatsHandler(refusalRecorder{refusals}),
		grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if err := check(ctx); err != nil {
				return nil, err
			}
			return next(ctx, req)
		}),
		grpc.ChainStreamInterceptor(func(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
			if err := check(ss.Context()); err != nil {
				return err
			}
			return next(srv, memberStream{ss, check})
		}),
	)...)
}

// memberStream checks the membership for each message, because streams last long.
type memberStream struct {
	grpc.ServerStream
	check func(context.Context) error
}

func (s memberStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	return s.check(s.Context())
}

// newJoinServer makes the server for unknown callers. It takes few of them,
// slowly, and not for long.
func newJoinServer() *grpc.Server {
	limit := newHostLimit()
	return grpc.NewServer(append(serverOptions(),
		grpc.MaxConcurrentStreams(8), grpc.MaxRecvMsgSize(maxJoinRequest),
		grpc.InitialWindowSize(maxJoinRequest), grpc.InitialConnWindowSize(maxJoinRequest),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: 30 * time.Second, MaxConnectionAge: time.Minute, MaxConnectionAgeGrace: 30 * time.Second,
			Time: keepaliveInterval, Timeout: keepaliveTimeout,
		}),
		grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			c := callerOf(ctx)
			if !limit.allow(c.host(), time.Now()) {
				return nil, status.Error(codes.ResourceExhausted, "too many join attempts at once: try again in a few seconds")
			}
			if c.conn != nil { // a joiner whose request has arrived stays until it has its answer
				c.conn.busy.Add(1)
				defer c.conn.busy.Add(-1)
			}
			return next(ctx, req)
		}),
	)...)
}

// newClient makes a gRPC connection over dial, which returns identified
// connections. translate changes the errors, see TranslatingDialOptions.
func newClient(dial func(context.Context) (*peerConn, error), translate translator, window int32) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///gatesync", append(TranslatingDialOptions(translate),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			ctx, cancel := stall.WithTimeout(ctx, connectTimeout)
			defer cancel()
			c, err := dial(ctx)
			if err != nil {
				return nil, err // not a nil *peerConn inside a net.Conn
			}
			return c, nil
		}),
		grpc.WithTransportCredentials(securedCredentials{}),
		grpc.WithNoProxy(), grpc.WithDisableServiceConfig(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(connWindows*window),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveInterval, Timeout: keepaliveTimeout, PermitWithoutStream: true}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: defaultHandshakeTimeout + connectTimeout,
		}),
	)...)
}

// dialClient is clientOver for a connection that dial has yet to open.
func dialClient(ctx context.Context, dial func(context.Context) (*peerConn, error)) (*grpc.ClientConn, error) {
	c, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	return clientOver(ctx, c, dial)
}

// clientOver makes a gRPC connection from an open connection and waits until it
// is ready. It dials again if that connection breaks.
func clientOver(ctx context.Context, c *peerConn, again func(context.Context) (*peerConn, error)) (*grpc.ClientConn, error) {
	host := platform.From(ctx) // gRPC dials with a context of its own
	var unused atomic.Pointer[peerConn]
	unused.Store(c)
	cc, err := newClient(func(ctx context.Context) (*peerConn, error) {
		if c := unused.Swap(nil); c != nil {
			return c, nil
		}
		return again(platform.With(ctx, host))
	}, fromStatus, minWindow)
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	cc.Connect()
	for s := cc.GetState(); s != connectivity.Ready; s = cc.GetState() {
		if s == connectivity.TransientFailure || !cc.WaitForStateChange(ctx, s) {
			_ = cc.Close()
			if c := unused.Swap(nil); c != nil {
				_ = c.Close()
			}
			return nil, cmp.Or(ctx.Err(), errors.New("the connection broke right after it was made: try again"))
		}
	}
	return cc, nil
}

// jitter spreads the retries of many nodes over time.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }
