package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/api"
	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/members/recommit"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/internal/trees/locks"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/internal/trees/samedeletion"
	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/internal/trees/tree"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// replication has the parts that bring files into the trees and the targets, and keep their content.
type replication struct {
	*membership
	supervisors *tree.Group
	counted     *countedLog
	deletions   *samedeletion.Watcher
	carrier     *content.Carrier
	keeper      *content.Keeper
	repair      *content.Repair
	scrubber    *content.Scrubber
	upkeep      *target.Upkeep // of the targets that this node pushes to
	sshTargets  *api.SSHTargets
	lockRuns    *locks.Runs
	wayBack     *recommit.Node
	restarter   *standby.Restarter            // nil on a visit and in a dry run
	routes      atomic.Pointer[remote.Router] // nil until the router runs
}

func (n *replication) open() {
	n.deletions = &samedeletion.Watcher{Self: n.file.Node, Trees: n.trees, Peers: n.peers, Log: n.log, Dial: n.server, Logger: n.logger}
	n.counted = newCountedLog(n.log)
	n.carrier = n.newCarrier()
	n.wayBack = n.newWayBack()
	n.keeper = &content.Keeper{Log: n.log, Blobs: n.blobs.Store, Fetch: n.carrier.Fetch, Coming: n.carrier.Coming,
		Abandoned: n.carrier.Abandoned, Dropped: n.blobs.Dropped, Work: &n.work, Received: n.push.Received, Logger: n.logger}
	n.push.UseObsolete(n.keeper.AwaitObsolete)
	n.repair = &content.Repair{Cleanup: n.cleanup(), Blobs: n.blobs, Trees: n.trees, Current: n.current, Fetch: n.carrier.Fetch,
		Coming: n.carrier.Coming, Again: content.RepairAgain, Logger: n.logger}
	n.sshTargets = api.NewSSHTargets(n.cfg, n.logger)
	n.upkeep = n.newUpkeep()
	n.scrubber = &content.Scrubber{Blobs: n.blobs, Every: n.cfg.Scrub.Std(), Logger: n.logger}
	n.voterControl.Lacks = n.keeper.LacksBlobs
	n.lockRuns = &locks.Runs{DataDir: n.cfg.DataDir, Self: string(n.file.Node), Log: n.clusterLog(), Settle: n.settleTrees, Logger: n.logger}
	n.lockRuns.Load()
	n.supervisors = tree.NewGroup(tree.Node{
		Fixed: n.cfg, File: n.file, Record: n.record, Ahead: n.ahead, Apart: n.apart, BootID: n.opts.Host.BootID(), DryRun: n.opts.DryRun,
		Visit: n.opts.Visit, Log: n.log, Members: n.members, Counted: n.counted, Blobs: n.blobs, Carrier: n.carrier, Trees: n.trees,
		Launcher: n.opts.Launcher, Logger: n.logger, Newest: n.newestSettings, Host: n.opts.Host, LostLock: n.lockRuns.LostLock,
		Links: n.server.Links(), CompareSites: n.compareSites, Found: n.opts.found,
		Unwritable: func(id cluster.NodeID) bool {
			h, _ := n.peers.Last(id)
			return h.State.GetUnwritable()
		},
		HasLeft:   func() bool { return n.restarter.HasLeft() },
		Declared:  n.declaredCondition,
		IsDrained: n.drain.Drained,
		Peer: func(id cluster.NodeID) ([]*pb.TreeState, bool) {
			h, _ := n.peers.Last(id)
			return h.State.GetTrees(), n.peers.Alive(id)
		},
	})
	if !n.opts.Visit && !n.opts.DryRun {
		n.restarter = n.newRestarter()
	}
	n.settings.check = n.checkDirectories
}

// declaredCondition returns what the parts of the node know about the gateway of a tree without a look at it.
func (n *replication) declaredCondition(tree string) serving.Condition {
	if n.restarter.IsSwitchDue(tree) {
		return serving.Switching
	}
	return serving.Unknown
}

func (n *replication) start(s *stages) error {
	s.run("pushers", time.Second, n.pushers().Run)
	s.run("rollouts", time.Second, n.rollouts().Run)
	s.run("settings", time.Second, n.reloadOnSignal)
	s.run("lag", time.Second, func(ctx context.Context) error { return n.trees.Track(ctx, n.log) })
	if !n.opts.DryRun {
		s.runIn(pulse.Outside, "lost changes", time.Second, n.wayBack.Run).flushes()
	}
	if err := n.startTrees(s); err != nil {
		return err
	}
	s.run("kinds of gateway", time.Second, n.recordGateways)
	s.run("rules", time.Second, n.followRules).flushes()
	if n.opts.Visit {
		return nil
	}
	s.run("trees of certificates", time.Second, n.connectCertificates)
	s.runIn(pulse.Outside, "states of the trees", time.Second, n.trees.Observe)
	s.run("early staging", time.Second, func(ctx context.Context) error { return n.trees.StageEarly(ctx, n.blobs.Arrivals()) }).flushes()
	s.run("ignored paths", time.Second, n.untrackIgnored)
	s.run("expiry of locks", time.Second, func(ctx context.Context) error { return locks.Expire(ctx, n.clusterLog(), n.ownRole.Observes) })
	s.run("lost locks", time.Second, n.lockRuns.Run)
	if n.restarter != nil {
		s.runIn(pulse.Outside, "restarts of the gateway", 3*time.Second, n.restarter.Run)
	}
	s.run("held deletions", time.Second, n.deletions.Run)
	s.runIn(pulse.Outside, "summaries of the trees", time.Second, n.trees.KeepSummaries)
	s.run("keeper", time.Second, n.keeper.Run).flushes()
	s.runIn(pulse.Outside, "targets", 2*time.Second, n.upkeep.Run)
	s.run("refill", time.Second, n.refill).flushes()
	s.run("cleanup", time.Second, n.cleanUpAfterRecommit).flushes()
	s.run("repair", time.Second, n.repair.Run).flushes()
	if n.cfg.Scrub > 0 {
		s.run("scrub", time.Second, n.scrubber.Run)
	}
	return nil
}

// settleTrees waits until the trees have decided about all earlier writes. It skips trees that are closed or lost.
func (n *replication) settleTrees(ctx context.Context) {
	open, _ := n.trees.Ready(ctx, nil)
	for _, t := range open {
		_ = t.SettleFinished(ctx)
	}
}

func (n *replication) movers() *relocate.Movers { return &relocate.Movers{Finder: n.supervisors} }

func (n *replication) cleanup() *content.Cleanup {
	return &content.Cleanup{
		Self: n.file.Node, Log: n.log, Keep: func() config.History { return n.settings.current().History }, Blobs: n.blobs,
		Trees: n.trees, Now: n.peers.Clock, Logger: n.logger,
	}
}

// currentPollInterval is how often current polls. Watch does not report that the log is read.
const currentPollInterval = 50 * time.Millisecond

// current waits until this node knows what is committed, and every tree of its settings is
// open.
func (n *replication) current(ctx context.Context) error {
	return await.Poll(ctx, currentPollInterval, func() bool { return n.members.LogRead() && n.trees.Complete() })
}

// knowsTrees waits until this node can name the cluster's trees to joining nodes.
func (n *replication) knowsTrees(ctx context.Context) error {
	if err := n.current(ctx); err != nil {
		return err
	}
	return await.Watch(ctx, n.log.Watch, func() bool { return len(n.log.Trees()) > 0 || n.log.Revision() > 0 })
}

// newCarrier returns the ways on which content reaches other members.
func (n *membership) newCarrier() *content.Carrier {
	health := func(id cluster.NodeID) (alive, stuck bool) {
		h, alive := n.peers.Last(id)
		return alive, len(h.State.GetStuck()) > 0
	}
	return &content.Carrier{
		Self: n.file.Node, Members: n.log, Alive: n.peers.Alive, Way: n.push, Follows: n.ownRole.Observes, Upstream: n.following.Upstream,
		Inline: &content.Inliner{Log: n.log, Blobs: n.blobs, Health: health},
	}
}
