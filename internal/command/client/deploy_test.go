package client

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

var errPutBack = errors.New("the tree was put back")

// refusingDaemon refuses the commit of a deployment, and answers when the lock is free.
type refusingDaemon struct {
	pb.LocalClient
	lock *os.File
}

func (refusingDaemon) Status(context.Context, *pb.StatusRequest, ...grpc.CallOption) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Json: []byte("{}")}, nil
}

func (refusingDaemon) BeginDeployment(
	context.Context, *pb.BeginDeploymentRequest, ...grpc.CallOption,
) (*pb.BeginDeploymentResponse, error) {
	return &pb.BeginDeploymentResponse{Id: "d-refused", DeadlineNs: time.Now().Add(time.Hour).UnixNano()}, nil
}

func (d refusingDaemon) CommitDeployment(
	ctx context.Context, _ *pb.CommitDeploymentRequest, _ ...grpc.CallOption,
) (*pb.CommitDeploymentResponse, error) {
	locked := func() bool { return unix.Flock(int(d.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil }
	if !locked() {
		return nil, errors.New("the deployment was abandoned before its commit")
	}
	err := os.Remove(d.lock.Name())
	for err == nil && locked() {
		err = await.For(ctx, superviseInterval)
	}
	return nil, cmp.Or(err, errPutBack)
}

func TestRefusedDeployReleasesItsLock(t *testing.T) {
	dir := t.TempDir()
	path := datadir.Dir(dir).DeployLock("server")
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	lock, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	c := Client{LocalClient: refusingDaemon{lock: lock}, Notice: func(string) {}}
	if _, err := c.Deploy(ctx, dir, Command{Args: []string{"true"}}, DeployOptions{Tree: "server"}); !errors.Is(err, errPutBack) {
		t.Errorf("got %v, want %v", err, errPutBack)
	}
}
