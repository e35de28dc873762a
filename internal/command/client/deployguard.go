package client

import (
	"context"
	"fmt"
	"math"

	"google.golang.org/grpc"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// guardError says why the deletion guard has refused a deployment.
type guardError string

func (e guardError) Error() string { return string(e) }

func (guardError) Unwrap() error { return ErrHeld }

// requestCommit asks the daemon to commit a deployment. It warns first if that empties the tree.
func (c Client) requestCommit(ctx context.Context, o DeployOptions) (*pb.CommitDeploymentResponse, error) {
	commit, hint := c.CommitDeployment, "; --guard refuses mass deletions"
	if o.Guard {
		commit, hint = c.CommitGuardedDeployment, ""
	}
	large := grpc.MaxCallRecvMsgSize(math.MaxInt32)
	answer, err := commit(ctx, &pb.CommitDeploymentRequest{Header: o.header(), Id: o.ID, StopIfEmpty: true}, large)
	if !answer.GetStoppedEmpty() {
		return answer, err
	}
	c.Notice(fmt.Sprintf("warning: this deployment leaves tree %s empty on all nodes (`gatesync revert` undoes it)%s", o.Tree, hint))
	return commit(ctx, &pb.CommitDeploymentRequest{Header: o.header(), Id: o.ID}, large)
}
