package local

import (
	"context"
	"errors"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

// InProcess calls fn with a client of a service in this process. It opens no socket, so other
// commands do not take the process for a daemon. All calls have ended when it returns.
func InProcess(service pb.LocalServer, fn func(pb.LocalClient) error, opts ...grpc.ServerOption) error {
	ln, conn, err := Pipe()
	if err != nil {
		return err
	}
	server := grpc.NewServer(append(append(ServerOptions(), grpc.WaitForHandlers(true)), opts...)...)
	pb.RegisterLocalServer(server, service)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer server.Stop()
	serving.Go(func() { _ = server.Serve(ln) }) // a listener in memory fails only when it is closed
	return errors.Join(fn(pb.NewLocalClient(conn)), conn.Close())
}

// Pipe returns a listener in memory and a connection to it. The caller closes both.
func Pipe() (net.Listener, *grpc.ClientConn, error) {
	ln := bufconn.Listen(Piece)
	conn, err := grpc.NewClient("passthrough:///"+socketName, append(transport.StatusDialOptions(),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer)),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return ln.DialContext(ctx) }))...)
	return ln, conn, err
}
