package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/deploy"
	"github.com/gatesync/gatesync/syncer/loop"
)

// DeployOptions say which deployment is meant, and how it is committed.
type DeployOptions struct {
	CommitOptions
	Tree     string
	ID       string // "" means the open deployment of the tree
	Rollout  Rollout
	Guard    bool // the deletion guard applies
	attached bool // set by Deploy
}

// Deployment is a deployment that has begun.
type Deployment struct {
	Tree     string            `json:"tree"`
	ID       string            `json:"id"`
	Revision manifest.Revision `json:"revision"` // that the tree has
	Deadline time.Time         `json:"deadline"`
}

func (o DeployOptions) header() *pb.ProposalHeader {
	h := &pb.ProposalHeader{Tree: o.Tree, Message: o.Message, Author: o.Author, TimeoutNs: int64(o.Timeout), AtOnce: o.Rollout.AtOnce}
	h.StandInWaitNs = int64(o.Timeout)
	if o.Rollout.Rules != nil {
		h.Rollout = proto.FromRolloutRules(*o.Rollout.Rules)
	}
	return h
}

// DeployingTree returns the tree of a command without --tree that ends a deployment.
func (c Client) DeployingTree(ctx context.Context) (string, error) {
	s, err := Status(ctx, c)
	if err != nil {
		return "", err
	}

	deploying := lists.Collect(s.Trees, func(t status.TreeStatus) (string, bool) {
		return t.Name, t.Release != nil && t.Release.Hold != nil && t.Release.Hold.Deployment != nil
	})

	if len(deploying) == 1 {
		return c.ChooseTree(ctx, DirsOf(s), Hints{Changes: true, deploying: deploying[0]})
	}
	return c.ChooseTree(ctx, DirsOf(s), Hints{Changes: true, Trees: deploying})
}

// BeginDeploy opens a deployment that lasts until CommitDeploy, AbortDeploy or its timeout.
func (c Client) BeginDeploy(ctx context.Context, o DeployOptions) (Deployment, error) {
	res, err := c.BeginDeployment(ctx, &pb.BeginDeploymentRequest{Header: o.header(), Attached: o.attached})
	if why := res.GetShortage(); why != "" {
		c.Notice("a change that interrupts a service is not committed while " + why)
	}
	return Deployment{o.Tree, res.GetId(), manifest.Revision(res.GetRevision()), time.Unix(0, res.GetDeadlineNs())}, err
}

// CommitDeploy commits a deployment. It does not wait for the nodes.
func (c Client) CommitDeploy(ctx context.Context, o DeployOptions) (Result, error) {
	answer, err := c.requestCommit(ctx, o)
	if err != nil {
		return Result{}, c.explainCommit(ctx, err)
	}
	if why := answer.GetRefusal(); why != "" {
		return Result{}, guardError(why)
	}
	res := Result{Revision: manifest.Revision(answer.GetRevision()), StepByStep: answer.GetRollout(), Undrained: answer.GetUndrained()}
	res.ContentRevision = max(res.Revision, manifest.Revision(answer.GetContentRevision()))
	if res.Content, err = readContent(answer.GetContent()); err != nil || res.Revision == 0 {
		return res, err
	}
	commit, err := c.OneCommit(ctx, o.Tree, res.Revision)
	res.Changes = commit.Changes
	if err != nil {
		err = fmt.Errorf("revision %d is committed, but it is unknown which nodes have it: %w", res.Revision, err)
	}
	return res, err
}

// explainCommit adds to an error that the outcome is unknown, if the daemon has not answered.
func (c Client) explainCommit(ctx context.Context, err error) error {
	const unknown = "it is not known whether the deployment was committed; check with `gatesync log --limit 1`"
	switch {
	case errors.Is(err, cluster.ErrNotCommitted):
		return err
	case ctx.Err() != nil:
		return errors.New("interrupted: " + unknown)
	}
	if _, down := Status(ctx, c); down != nil {
		return fmt.Errorf("%s: %w", unknown, err)
	}
	return err
}

// StillHeld returns an error that wraps ErrHeld if a guard holds changes in a tree of this node. They are no
// part of a deployment, so the other nodes differ from this one. Paths that can never be replicated do not count.
func (c Client) StillHeld(ctx context.Context, tree string) error {
	res, err := c.Held(ctx, &pb.HeldRequest{})
	held := slices.DeleteFunc(res.GetItems(), func(item *pb.HeldItem) bool {
		guard := loop.Guard(item.GetGuard())
		return item.GetTree() != tree || guard == loop.GuardUnfit || guard == loop.GuardLeft || guard == loop.GuardVersion
	})
	if err != nil || len(held) == 0 {
		return err
	}
	if loop.Guard(held[0].GetGuard()) == loop.GuardRoot {
		return fmt.Errorf("the deployment is committed, but the tree's directory cannot be used, so later edits here are %w: %s",
			ErrHeld, held[0].GetWhy())
	}
	return fmt.Errorf("the deployment does not include %s %w on this node: `gatesync held` lists them, and `gatesync approve` replicates them",
		text.Plural(len(held), "path"), ErrHeld)
}

// AbortDeploy puts the tree back, and describes the changed paths. If no deployment is open, none says so.
func (c Client) AbortDeploy(ctx context.Context, o DeployOptions, why string) (putBack deploy.PutBack, none string, err error) {
	res, err := c.AbortDeployment(ctx, &pb.AbortDeploymentRequest{Tree: o.Tree, Id: o.ID, Why: why})
	return deploy.PutBack{Paths: int(res.GetPutBack()), HasCopies: res.GetHasCopies()}, res.GetNone(), err
}

// restartTimeout is how long a deployment waits for a daemon that has stopped during its command.
const restartTimeout = 30 * time.Second

// Deploy runs a command as a deployment, and commits it if the command succeeds. Otherwise the tree
// is put back, and the error wraps a *CommandError. It does not wait for the nodes.
func (c Client) Deploy(ctx context.Context, dataDir string, command Command, o DeployOptions) (Result, error) {
	if err := command.find(); err != nil {
		return Result{}, err
	}
	o.attached = true
	d, err := c.BeginDeploy(ctx, o)
	if err != nil {
		return Result{}, err
	}
	o.ID = d.ID
	lock, err := deploy.Lock(datadir.Dir(dataDir).DeployLock(o.Tree))
	if err != nil {
		return Result{}, c.abandon(ctx, o, err)
	}
	defer lock.Close()
	if err := command.run(ctx, d, lock); err != nil {
		_ = lock.Close() // the daemon waits until all programs have released it
		return Result{}, c.abandon(ctx, o, err)
	}
	if err := c.awaitDaemon(ctx); err != nil {
		return Result{}, fmt.Errorf("nothing was committed: %w\n%s", err, putBackAtStart)
	}
	defer periodic.InBackground(ctx, func(ctx context.Context) { releaseIfRevoked(ctx, lock) })()
	return c.CommitDeploy(ctx, o)
}

// releaseIfRevoked closes the lock if the deployment is aborted before ctx ends. A daemon that refuses
// a commit waits for the lock before it puts the tree back.
func releaseIfRevoked(ctx context.Context, lock *os.File) {
	if await.Poll(ctx, superviseInterval, func() bool { return deploy.Revoked(lock) }) == nil {
		_ = lock.Close() // nothing was written to it
	}
}

const putBackAtStart = "the daemon does not answer; it puts the tree back when it runs again"

// abandon aborts a deployment whose command has failed, and returns the error for both.
func (c Client) abandon(ctx context.Context, o DeployOptions, cause error) error {
	failed := fmt.Errorf("nothing was committed: %w", cause)
	if ctx.Err() == nil {
		_ = c.awaitDaemon(ctx) // the next call fails then
	}
	ctx = context.WithoutCancel(ctx)
	if _, err := Status(ctx, c); err != nil {
		return fmt.Errorf("%w\n%s", failed, putBackAtStart)
	}
	putBack, none, err := c.AbortDeploy(ctx, o, cause.Error())
	switch {
	case err != nil:
		return fmt.Errorf("%w\n%w", failed, err)
	case none != "":
		return fmt.Errorf("%w\n%s", failed, none)
	}
	return fmt.Errorf("%w\n%s", failed, deploy.Aftermath(putBack, nil))
}

// awaitDaemon waits until the daemon answers.
func (c Client) awaitDaemon(ctx context.Context) error {
	_, err := Status(ctx, c)
	if err != nil && ctx.Err() == nil {
		c.Notice("waiting for the daemon, which does not answer")
	}
	for giveUp := time.Now().Add(restartTimeout); err != nil && time.Now().Before(giveUp) && await.For(ctx, 250*time.Millisecond) == nil; {
		_, err = Status(ctx, c)
	}
	return err
}
