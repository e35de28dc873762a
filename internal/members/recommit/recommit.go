package recommit

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	// pollInterval is how often Run looks whether the cluster's log is read.
	pollInterval = 50 * time.Millisecond
	// retryInterval is the pause after a failed attempt.
	retryInterval = time.Second
	// maxRetryInterval is the longest pause for a step that is repeated without an end.
	maxRetryInterval = 30 * time.Second
	// commitTimeout bounds one commit, without the transfer of its content.
	commitTimeout = 30 * time.Second
	// maxAttempts is how often a step may fail despite a quorum. The node's trees wait meanwhile.
	maxAttempts = 10
)

// Content is the node's blob store, with its ways to the other members.
type Content interface {
	Spread(context.Context, []manifest.BlobRef, manifest.Bases) ([]manifest.Receipt, error)
	Fetch(context.Context, []manifest.BlobRef, manifest.Bases, func(manifest.Digest, error)) error
}

// Node has the parts of a node that Run needs. Trouble may be called while Run works.
type Node struct {
	Self    cluster.NodeID
	Dir     datadir.Dir
	Record  *datadir.Record
	Log     *raftstore.Store
	LogRead func() bool
	Blobs   Blobs
	Content Content
	// HasTree reports whether the settings have a tree.
	HasTree func(name string) bool
	// Claims returns the Lost.Claims of a tree.
	Claims func(tree string) unit.Reader
	// Remove asks the leader to remove a member, which takes its vote first.
	Remove func(context.Context, cluster.NodeID) error
	// AwaitsCertificates lists the living members that still need the old CA.
	AwaitsCertificates func(context.Context) []string
	Logger             *slog.Logger

	trouble atomic.Pointer[string]
}

// Trouble returns why a step keeps failing, or "".
func (n *Node) Trouble() string {
	if why := n.trouble.Load(); why != nil {
		return *why
	}
	return ""
}

// Run brings back what only the node's lost logs have. If ctx ends first, the next start goes on.
func (n *Node) Run(ctx context.Context) error {
	logs, err := n.Dir.LostLogs()
	if err != nil || len(logs) == 0 {
		return err
	}

	pulse.Idle(ctx)
	if err := await.Poll(ctx, pollInterval, n.LogRead); err != nil {
		return err
	}

	for i := range logs {
		if err := n.insist(ctx, func() error { return n.returnChanges(ctx, &logs[i]) }); err != nil {
			return err
		}
	}
	for _, lost := range logs {
		if err := n.insist(ctx, func() error { return n.returnDecisions(ctx, lost) }); err != nil {
			return err
		}
	}
	return nil
}

// returnChanges does all that the trees wait for. A decision that fails does not keep the files back.
func (n *Node) returnChanges(ctx context.Context, lost *datadir.LostLog) error {
	if !lost.HasChanges() {
		return nil
	}

	old, err := lost.Read()
	if errors.Is(err, machine.ErrSnapshot) {
		n.Logger.Error("the state of this node's old log is damaged, so files that only this node has become saved copies", "err", err)
		if err := n.Record.ForgetAgreement(); err != nil {
			return err
		}
		return lost.EndChanges()
	}
	if err != nil {
		return err
	}

	if err := n.decideAll(ctx, old); err != nil && ctx.Err() == nil {
		n.Logger.Error("cannot repeat a decision that only this node's old log has", "err", err)
	}

	for _, tree := range old.Trees() {
		if err := n.returnTree(ctx, old, tree); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return lost.EndChanges()
}

// returnDecisions ends the work on a lost log once the cluster has all its decisions.
func (n *Node) returnDecisions(ctx context.Context, lost datadir.LostLog) error {
	old, err := lost.Read()
	if errors.Is(err, machine.ErrSnapshot) {
		return lost.Remove()
	}
	if err != nil {
		return err
	}

	if err := n.decideAll(ctx, old); err != nil {
		return err
	}
	return lost.Remove()
}

// decideAll tries the settings even if a limit on access cannot return yet.
func (n *Node) decideAll(ctx context.Context, old *machine.Machine) error {
	return n.retry(ctx, func() error {
		ofAccess := n.decide(ctx, old, Comparison.Access)
		return errors.Join(ofAccess, n.decide(ctx, old, Comparison.Settings))
	})
}

// retry repeats an attempt for a while. Failures without a quorum do not count.
func (n *Node) retry(ctx context.Context, attempt func() error) error {
	for failures := 0; ; {
		err := attempt()
		if err != nil && n.Log.Quorum() {
			failures++
		}
		if err == nil || failures >= maxAttempts || await.For(ctx, retryInterval) != nil {
			return err
		}
	}
}

// insist repeats an attempt until it succeeds or ctx ends, and shows its failure meanwhile.
func (n *Node) insist(ctx context.Context, attempt func() error) error {
	defer n.trouble.Store(nil)

	pauses := backoff.Backoff{First: retryInterval, Max: maxRetryInterval}
	for {
		err := attempt()
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}

		n.trouble.Store(new(err.Error()))
		n.Logger.Warn("cannot bring back all that only this node's old log has; trying again", "err", err)
		if err := await.For(ctx, pauses.Next()); err != nil {
			return err
		}
	}
}

// barrier waits until this node has all that is committed.
func (n *Node) barrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return n.Log.Barrier(ctx)
}
