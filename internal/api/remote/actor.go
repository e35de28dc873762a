package remote

import (
	"context"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/account"
	"github.com/gatesync/gatesync/node/local"
)

// The values of Actor.Via.
const (
	ViaCommand = "command"
	ViaPage    = "page"
)

// maxActorField bounds each field of an Actor, in bytes.
const maxActorField = 160

// The keys of gRPC metadata.
const (
	actorKey = "gatesync-actor-bin"
	sudoKey  = "gatesync-sudo-user-bin"
)

// Actor is the person behind an action.
type Actor struct {
	User string `json:"user"`
	Node string `json:"from"` // name of the node on which the person acted
	Via  string `json:"via"`  // ViaCommand or ViaPage
}

// String returns the actor for people: "alice on gw1", or "alice on gw1 (page)".
func (a Actor) String() string {
	s := a.User
	if a.Node != "" {
		s += " on " + a.Node
	}
	if a.Via == ViaPage {
		s += " (page)"
	}
	return s
}

func (a Actor) plain() Actor {
	return Actor{cluster.PlainText(a.User, maxActorField), cluster.PlainText(a.Node, maxActorField), cluster.PlainText(a.Via, maxActorField)}
}

type actorContextKey struct{}

// WithActor returns a context whose calls through Router.Client are recorded with this actor.
func WithActor(ctx context.Context, a Actor) context.Context {
	return context.WithValue(ctx, actorContextKey{}, a)
}

// ActorOf returns the actor of WithActor. In a handler of the local API it returns the caller.
func ActorOf(ctx context.Context) Actor {
	a, _ := ctx.Value(actorContextKey{}).(Actor)
	return a
}

// socketActor returns the caller on the local socket. The kernel names the user. The name that sudo
// has put into the caller's environment is only a claim.
func socketActor(ctx context.Context) Actor {
	a := Actor{User: "unknown", Via: ViaCommand}
	if uid, ok := local.CallerUID(ctx); ok {
		id := strconv.FormatUint(uint64(uid), 10)
		a.User = "uid " + id
		if u, err := account.LookupID(id); err == nil {
			a.User = u.Username
		}
	}
	if claimed := metadata.ValueFromIncomingContext(ctx, sudoKey); len(claimed) == 1 {
		a.User = Sudo(a.User, claimed[0])
	}
	return a
}

// Sudo returns the Actor.User for a user whose environment has this SUDO_USER, which may be empty.
func Sudo(user, claimed string) string {
	if claimed == "" || claimed == user {
		return user
	}
	return user + " (SUDO_USER=" + cluster.PlainText(claimed, maxActorField/2) + ")"
}

// pipeActor returns the caller inside the daemon, as sendActor has sent it.
func pipeActor(ctx context.Context) Actor {
	if v := metadata.ValueFromIncomingContext(ctx, actorKey); len(v) == 3 {
		return Actor{User: v[0], Node: v[1], Via: v[2]}
	}
	return Actor{}
}

func sendActor(ctx context.Context) context.Context {
	a := ActorOf(ctx).plain()
	return metadata.NewOutgoingContext(ctx, metadata.MD{actorKey: {a.User, a.Node, a.Via}})
}

// ClaimSudo returns a connection to the local socket that tells the daemon the caller's SUDO_USER.
func ClaimSudo(conn grpc.ClientConnInterface, name string) grpc.ClientConnInterface {
	return annotatedConn{conn, func(ctx context.Context) context.Context {
		return metadata.AppendToOutgoingContext(ctx, sudoKey, name)
	}}
}

// annotatedConn adds metadata to each call.
type annotatedConn struct {
	conn     grpc.ClientConnInterface
	annotate func(context.Context) context.Context
}

func (c annotatedConn) Invoke(ctx context.Context, method string, req, res any, opts ...grpc.CallOption) error {
	return c.conn.Invoke(c.annotate(ctx), method, req, res, opts...)
}

func (c annotatedConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (
	grpc.ClientStream, error,
) {
	return c.conn.NewStream(c.annotate(ctx), desc, method, opts...)
}
