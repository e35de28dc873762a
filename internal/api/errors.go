package api

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// invalid is the error for a request that is wrong in any state of the cluster.
func invalid(format string, args ...any) error {
	return status.Errorf(codes.InvalidArgument, format, args...)
}

// refused is the error for a request that the present state does not allow.
func refused(format string, args ...any) error {
	return status.Errorf(codes.FailedPrecondition, format, args...)
}

// denied is the error for a caller that lacks the right to its request.
func denied(format string, args ...any) error {
	return status.Errorf(codes.PermissionDenied, format, args...)
}

func notFound(format string, args ...any) error {
	return status.Errorf(codes.NotFound, format, args...)
}
