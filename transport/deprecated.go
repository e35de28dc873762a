package transport

import (
	"context"

	"google.golang.org/grpc"
)

// Meet is the former name of Handshake.
//
// Deprecated: Use Handshake.
func Meet(ctx context.Context, addr string, id *Identity, clusterID string, self Instance) (Met, *grpc.ClientConn, error) {
	return Handshake(ctx, addr, id, clusterID, self)
}
