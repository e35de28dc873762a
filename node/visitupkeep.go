package node

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/datadir/brief"
)

// This file has the work that a daemon does now and then, for a node that only runs commands.
// node/DESIGN.md lists each task of the daemon, and whether such a run does it.

// cleanupDue is the time after which a run cleans up again. A daemon does that as often.
const cleanupDue = time.Hour

// upkeepFile is upkeep.json.
type upkeepFile struct {
	CleanedUp time.Time `json:"cleaned_up"`
}

// withUpkeep runs a command that may change the node. It makes room on the disk meanwhile, and afterwards does what is due.
// The upkeep also follows a command that has failed, because a node whose runs keep failing must not fill its disk.
func (n *Node) withUpkeep(ctx context.Context, command func() error) error {
	stopMakingRoom := periodic.InBackground(ctx, func(ctx context.Context) { _ = n.cleanUpAfterRecommit(ctx) }) // it only ends with ctx
	result := command()
	stopMakingRoom()
	n.announceResult(ctx)
	n.doUpkeep(ctx)
	return result
}

// briefUpkeepTimeout is well below the time that systemd gives a service to stop.
const briefUpkeepTimeout = time.Minute

// endBriefRun does the upkeep in a daemon that a command has started and now stops. It has not run long enough for its timers.
func (n *Node) endBriefRun(ctx context.Context) {
	if n.opts.Visit || !new(brief.Run).Lasts(n.cfg.DataDir) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), briefUpkeepTimeout)
	defer cancel()
	n.announceResult(ctx)
	n.doUpkeep(ctx)
}

// announceResult tells the members how far the run has come, because a short one ends before its next hello.
func (n *Node) announceResult(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	n.trees.Refresh(ctx)
	n.peers.RefreshWithin(ctx, refreshTimeout)
}

// doUpkeep does what is due. A failure is only logged, and the next run tries again.
func (n *Node) doUpkeep(ctx context.Context) {
	if ctx.Err() != nil || !n.log.CaughtUp() {
		return
	}

	if err := n.renewer.RunOnce(ctx); err != nil {
		n.logger.Warn("this node's certificates could not be brought up to date", "err", err)
	}
	if err := n.cleanUpIfDue(ctx); err != nil {
		n.logger.Warn("cannot store the time of the cleanup", "err", err)
	}
	if err := n.log.CompactIfDue(); err != nil {
		n.logger.Warn("cannot compact the log now", "err", err)
	}
}

// cleanUpIfDue runs the cleanup and records that. The first run only records its time, so a single resync after an outage is not slowed.
func (n *Node) cleanUpIfDue(ctx context.Context) error {
	if n.dir.HasLostChanges() {
		return nil
	}

	path := n.dir.Path("upkeep.json")
	var last upkeepFile
	if datadir.ReadJSON(path, &last) == nil {
		if time.Since(last.CleanedUp).Abs() < cleanupDue { // a time in the future comes from a wrong clock
			return nil
		}
		n.cleanup().RunOnce(ctx)
	}

	if ctx.Err() != nil {
		return nil
	}
	return datadir.WriteJSON(path, upkeepFile{CleanedUp: time.Now()})
}
