package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

const (
	// stopTimeout is how long a daemon that stops lets open calls end. The answer to a drain is among them.
	stopTimeout = 600 * time.Millisecond
	// stopInterval is how often it checks whether they have ended.
	stopInterval = 5 * time.Millisecond
)

// Config has the parts of a daemon that a Router uses.
type Config struct {
	Self    cluster.NodeID
	Name    string // of this node
	Visit   bool   // the node runs for one command only, and refuses the calls of members
	Journal *Journal
	Members func() []cluster.Member
	Dial    func(context.Context, cluster.NodeID) (*grpc.ClientConn, error)
	// Caller returns the member whose certificate a call has come with.
	Caller func(context.Context) (cluster.NodeID, bool)
	// Relay returns a member that has a route to another one.
	Relay func(cluster.NodeID) (cluster.NodeID, bool)
	// Parent returns the member that gives this node the log, if this node is an observer.
	Parent func() (cluster.NodeID, bool)
}

// Router brings calls of the local API to the member that they are meant for.
type Router struct {
	cfg      Config
	listener net.Listener
	pipe     *grpc.ClientConn         // to this node's own API
	own      grpc.ClientConnInterface // pipe, with the actor of each call
	children children
	open     atomic.Int64 // calls of members that have not ended
}

// NewRouter returns a Router whose calls wait until Run is called. The caller must close it.
func NewRouter(cfg Config) (*Router, error) {
	ln, pipe, err := local.Pipe()
	if err != nil {
		return nil, err
	}
	return &Router{cfg: cfg, listener: ln, pipe: pipe, own: annotatedConn{pipe, sendActor}}, nil
}

// Close ends the calls of all clients.
func (r *Router) Close() error { return errors.Join(r.pipe.Close(), r.listener.Close()) }

// Run answers calls with this node's API until ctx ends.
func (r *Router) Run(ctx context.Context, service pb.LocalServer) {
	server := r.newServer(service, pipeActor)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(r.listener) }) // a listener in memory fails only when it is closed
	attending, stop := context.WithCancel(context.WithoutCancel(ctx))
	serving.Go(func() { r.attendParents(attending) })
	<-ctx.Done()
	_ = await.PollWithin(attending, stopTimeout, stopInterval, func(context.Context) bool { return r.open.Load() == 0 })
	stop()
	server.Stop()
	serving.Wait()
}

// SocketServer returns the server for the local socket, whose listener must come from local.Identify.
func (r *Router) SocketServer(service pb.LocalServer) *grpc.Server {
	return r.newServer(service, socketActor)
}

func (r *Router) newServer(service pb.LocalServer, caller func(context.Context) Actor) *grpc.Server {
	server := grpc.NewServer(append(local.ServerOptions(), r.Recording(caller)...)...)
	pb.RegisterLocalServer(server, service)
	pb.RegisterRemoteServer(server, &forwarder{router: r})
	return server
}

// Register offers this node's API to the members, on the server of the cluster's port.
func (r *Router) Register(server grpc.ServiceRegistrar) {
	pb.RegisterRemoteServer(server, &memberService{router: r})
}

// Client returns a client of a member, given by name or id. For "" and for this node it has the whole
// local API. Calls are recorded with the actor of WithActor.
func (r *Router) Client(node string) (pb.LocalClient, error) {
	if node == "" || node == r.cfg.Name || node == string(r.cfg.Self) {
		return pb.NewLocalClient(r.own), nil
	}
	id, err := r.find(node)
	if err != nil {
		return nil, err
	}
	return Node(r.own, string(id)), nil
}

// find returns the id of the member with this name or id.
func (r *Router) find(node string) (cluster.NodeID, error) {
	if node == r.cfg.Name {
		return r.cfg.Self, nil
	}
	var names []string
	for _, m := range r.cfg.Members() {
		if m.Name == node || string(m.ID) == node {
			return m.ID, nil
		}
		names = append(names, m.Name)
	}
	slices.Sort(names)
	const maxNamed = 10
	if len(names) > maxNamed {
		names = append(names[:maxNamed], "and more (see `gatesync members`)")
	}
	return "", status.Errorf(codes.NotFound, "the cluster has no node %q; its nodes are %s", node, strings.Join(names, ", "))
}

func (r *Router) nameOf(id cluster.NodeID) string {
	m, _ := cluster.Find(r.cfg.Members(), id)
	return cmp.Or(m.Name, string(id))
}

// replyFunc takes the replies to one call, in order.
type replyFunc func(*pb.RemoteReply) error

// execute makes a call on this node, and replies with its responses and its result.
func (r *Router) execute(ctx context.Context, call *pb.RemoteCall, reply replyFunc) error {
	actor := Actor{User: call.GetUser(), Via: call.GetVia()}
	if path := call.GetPath(); len(path) > 0 {
		actor.Node = r.nameOf(cluster.NodeID(path[0]))
		if last := path[len(path)-1]; last != path[0] { // only the last sender has shown its certificate here
			actor.Node += " through " + r.nameOf(cluster.NodeID(last))
		}
	}
	ctx, cancel := context.WithCancel(WithActor(ctx, actor))
	defer cancel()
	return reply(&pb.RemoteReply{Done: true, Error: encodeError(r.respond(ctx, call, reply))})
}

// respond makes a call on this node, and replies with each response in pieces.
func (r *Router) respond(ctx context.Context, call *pb.RemoteCall, reply replyFunc) error {
	req, res, err := admit(call)
	if err != nil {
		return err
	}
	stream, err := r.own.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, call.GetMethod())
	if err != nil {
		return err
	}
	if err := stream.SendMsg(req); err != nil && !errors.Is(err, io.EOF) { // after io.EOF, RecvMsg returns the reason
		return err
	}
	if err := stream.CloseSend(); err != nil {
		return err
	}
	for {
		if err := stream.RecvMsg(res); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return transport.FromStatus(err)
		}
		data, err := proto.Marshal(res)
		for more := true; more && err == nil; {
			n := min(len(data), local.Piece)
			more = n < len(data)
			err = reply(&pb.RemoteReply{Data: data[:n], More: more})
			data = data[n:]
		}
		if err != nil {
			return err
		}
	}
}

// forwarder takes the calls for other members from this machine.
type forwarder struct {
	pb.UnimplementedRemoteServer
	router *Router
}

// Call implements pb.RemoteServer.
func (f *forwarder) Call(req *pb.RemoteCall, stream grpc.ServerStreamingServer[pb.RemoteReply]) error {
	id, err := f.router.find(req.GetNode())
	if err != nil {
		return err
	}
	actor := ActorOf(stream.Context())
	return f.router.deliver(stream.Context(), &pb.RemoteCall{
		Node: string(id), Method: req.GetMethod(), Request: req.GetRequest(), User: actor.User, Via: actor.Via,
	}, stream.Send)
}

// memberService takes the calls of other members.
type memberService struct {
	pb.UnimplementedRemoteServer
	router *Router
}

// Call implements pb.RemoteServer.
func (s *memberService) Call(call *pb.RemoteCall, stream grpc.ServerStreamingServer[pb.RemoteReply]) error {
	from, ok := s.router.cfg.Caller(stream.Context())
	if !ok {
		return cluster.ErrNotMember
	}
	return s.router.accept(stream.Context(), from, call, stream.Send)
}

// accept takes a call from a member. It adds the member to the call's path, so that no member can
// send a call without being named in it.
func (r *Router) accept(ctx context.Context, from cluster.NodeID, call *pb.RemoteCall, reply replyFunc) error {
	if r.cfg.Visit {
		return notBegun("%s runs no daemon", r.cfg.Name)
	}
	r.open.Add(1)
	defer r.open.Add(-1)
	call.Path = append(call.Path, string(from))
	return r.deliver(ctx, call, reply)
}
