package peers

import (
	"cmp"
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/internal/base/pieces"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// helloStream is the calling end of the hellos to one member. One goroutine at a time uses it.
type helloStream struct {
	stream  grpc.BidiStreamingClient[pb.PackedHello, pb.PackedHello] // nil: closed
	cancel  context.CancelFunc
	out, in helloCodec
}

// call sends a hello and returns the answer.
func (s *helloStream) call(ctx context.Context, conn grpc.ClientConnInterface, req *pb.HelloRequest) (*pb.HelloResponse, error) {
	wasOpen := s.stream != nil
	res, err := s.exchange(ctx, conn, req)
	if err != nil && wasOpen && ctx.Err() == nil {
		return s.exchange(ctx, conn, req) // the member may have restarted since the last hello
	}
	return res, err
}

// exchange is one attempt. It opens the stream if necessary, and closes it after a failure.
func (s *helloStream) exchange(ctx context.Context, conn grpc.ClientConnInterface, req *pb.HelloRequest) (_ *pb.HelloResponse, err error) {
	var lasting context.Context
	if s.stream == nil {
		lasting, s.cancel = context.WithCancel(context.Background())
	}
	keepOpen := context.AfterFunc(ctx, s.cancel)
	defer func() {
		if !keepOpen() || err != nil {
			err = cmp.Or(ctx.Err(), err)
			s.close()
		}
	}()
	if s.stream == nil {
		if s.stream, err = pb.NewHeartbeatClient(conn).Hellos(lasting); err != nil {
			return nil, err
		}
	}
	packed, err := s.out.pack(req)
	if err != nil {
		return nil, err
	}
	if err := s.stream.Send(packed); err != nil && !errors.Is(err, io.EOF) { // Recv returns the reason for io.EOF
		return nil, err
	}
	if packed, err = s.stream.Recv(); err != nil {
		return nil, err
	}
	res := new(pb.HelloResponse)
	return res, s.in.unpack(packed, res)
}

func (s *helloStream) close() {
	if s.cancel != nil {
		s.cancel()
	}
	*s = helloStream{}
}

// HelloServer is the answering end of the streams of hellos.
type HelloServer struct {
	pb.UnimplementedHeartbeatServer
	Hello func(context.Context, *pb.HelloRequest) (*pb.HelloResponse, error)
}

// Hellos implements pb.HeartbeatServer.
func (h HelloServer) Hellos(stream grpc.BidiStreamingServer[pb.PackedHello, pb.PackedHello]) error {
	var in, out helloCodec
	return pieces.Each(stream, nil, func(packed *pb.PackedHello) error {
		req := new(pb.HelloRequest)
		if err := in.unpack(packed, req); err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		res, err := h.Hello(stream.Context(), req) // the caller ends the stream at its timeout
		if err != nil {
			return err
		}
		if packed, err = out.pack(res); err != nil {
			return err
		}
		return stream.Send(packed)
	})
}
