package node

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/api"
	"github.com/gatesync/gatesync/node/certificates"
	"github.com/gatesync/gatesync/node/content"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/halt"
	"github.com/gatesync/gatesync/node/leader"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/members"
	"github.com/gatesync/gatesync/node/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/pulse"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/wait"
)

// Run works until ctx ends, and hands the vote of this node over if another member can take it.
// Then it stops all parts within five seconds: first the HTTP
// port and the local socket, then the trees, then Raft, which hands its leadership over,
// and the network last. It takes longer only if a mount hangs or the disk is slow. If a
// part fails for good, Run stops the others and returns its error.
func (n *Node) Run(ctx context.Context) error {
	s := newStages(n.logger, n.opts.Patience)
	s.loops = &n.loops
	n.start(s)
	n.logger.Info("running", "node", n.file.Node, "name", n.file.Name, "cluster", n.file.Cluster,
		"listen", n.server.Addr().String(), "address", n.file.Address, "version", n.opts.Version)
	n.sayProxy()
	var failed error
	select {
	case <-ctx.Done():
		n.leaveOnStop(ctx)
		n.logger.Info("stopping")
	case <-n.drain.Stop():
		n.leaveOnStop(ctx)
		n.logger.Info("stopping, because this node was drained")
	case <-n.leaving.Stop():
		n.logger.Info("stopping, because this node has left the cluster")
	case failed = <-s.failed:
		if rejoins(failed) {
			n.logger.Warn("stopping to rejoin", "reason", failed)
		} else {
			n.logger.Error("stopping after a failure", "err", failed)
		}
	}
	begun := time.Now()
	if failed == nil && !n.opts.Visit {
		n.voterControl.HandOver(context.WithoutCancel(ctx))
	}
	n.supervisors.Hurry()
	err := errors.Join(failed, s.stop())
	n.presence.Tidy()
	n.logger.Info("stopped", "took", time.Since(begun).Round(time.Millisecond).String())
	return err
}

// Serve runs the node of a data directory until ctx ends. If the cluster was recovered
// without this node, or its state is not the cluster's, Serve opens it again, and it rejoins.
func Serve(ctx context.Context, cfg config.Config, o Options) error {
	for {
		endTurn, err := datadir.Dir(cfg.DataDir).AwaitTurn(ctx, func() {
			if o.Log != nil {
				o.Log.Info("waiting for a command that uses the data directory", "process", datadir.Dir(cfg.DataDir).LockHolder())
			}
		})
		if err != nil {
			return nil // stopped before the start
		}
		n, err := Open(cfg, o)
		endTurn()
		if err != nil {
			if err := replaceBroken(ctx, cfg, o, err); err != nil {
				return err
			}
			continue
		}
		err = n.Run(ctx)
		if !rejoins(err) || ctx.Err() != nil {
			return err
		}
		completeRejoin(ctx, cfg, o, err)
		if o.Settings != nil { // they may have changed meanwhile
			if now, _, err := o.Settings(); err == nil {
				cfg = now
			}
		}
	}
}

// rejoins reports whether the node has stopped to give up its log and get the cluster's.
func rejoins(err error) bool {
	var yield *halt.YieldError
	var rebuild *halt.RebuildError
	var admitted *admittedError
	return errors.As(err, &admitted) || errors.As(err, &yield) || errors.As(err, &rebuild) || errors.Is(err, members.ErrReturned)
}

// sayProxy logs once that this node reaches members through a proxy. On a LAN, the variable
// may be meant for other programs.
func (n *Node) sayProxy() {
	var via []string
	proxy := ""
	for _, m := range n.members.All() {
		if name := transport.ProxyName(m.Address); name != "" && m.ID != n.file.Node {
			proxy, via = name, append(via, m.Name)
		}
	}
	if proxy != "" {
		n.logger.Info("members are reached through the HTTP proxy of HTTPS_PROXY; NO_PROXY exempts hosts", "proxy", proxy, "members", via)
	}
}

// start starts all parts. Run stops them in the reverse order. Parts that write to the data
// directory are marked with flushes.
func (n *Node) start(s *stages) {
	s.closer("lock", time.Second, n.lock.Close)
	s.closer("router", time.Second, n.router.Close)
	s.closer("unused records", time.Second, n.ahead.Close)
	s.closer("blob store", time.Second, n.blobs.Close).flushes()
	s.run("identity", time.Second, func(ctx context.Context) error { return n.life.Run(ctx, n.record) }).flushes()
	s.run("network", time.Second, n.server.Run).flushes()        // calls of other nodes may be writing
	s.closer("carrier", 2*time.Second, n.closeCarrier).flushes() // it writes received content
	if n.share != nil {
		s.run("share", 2*time.Second, n.share.Run)
	}
	s.closer("log", 2*time.Second, n.log.Close).flushes()
	s.run("data directory", time.Second, n.presence.Run)
	s.run("log", time.Second, n.log.Guard)
	s.run("log's disk", time.Second, n.log.Failed)
	s.run("members", time.Second, func(ctx context.Context) error { return n.members.Run(ctx, n.server, n.instances) }).flushes()
	s.run("hello", time.Second, n.peers.Run)
	s.run("silences", time.Second, n.silences.Run)
	s.run("return", time.Second, n.returner().Run).flushes()
	s.run("divergence", time.Second, n.divergence.Run).flushes()
	s.run("following", time.Second, n.following.Run).flushes()
	s.run("seen", time.Second, func(ctx context.Context) error { return n.seen.Run(ctx, n.report.SeenNow) }).flushes() // it writes a last file
	if len(n.cfg.Seeds) > 0 {
		s.run("seeds", time.Second, (&peers.Seeds{Addresses: n.cfg.Seeds, Dial: n.server, Peers: n.peers, Logger: n.logger}).Run)
	}
	s.run("announcements", time.Second, n.announce)
	s.run("membership", time.Second, n.voterControl.Run)
	s.run("dead members", time.Second, n.forgetter().Run)
	s.run("stewards", time.Second, (&leader.StewardControl{Self: n.file.Node, Log: n.clusterLog(), Peers: n.peers, Fit: n.trees.MaySteward,
		Logger: n.logger}).Run)
	s.run("pushers", time.Second, n.pushers().Run)
	s.run("rollouts", time.Second, n.rollouts().Run)
	s.run("formats", time.Second, n.format.Run)
	s.run("compression", time.Second, func(ctx context.Context) error { return n.blobs.CompressLater(ctx, n.log) })
	s.run("upgrade", time.Second, (&leader.FormatUpgrade{Self: n.file.Node, Log: n.clusterLog(), Logger: n.logger}).Run)
	s.run("certificate", time.Second, n.renewer().Run).flushes()
	s.run("CA", time.Second, (&leader.CARotation{Self: n.file.Node, Log: n.clusterLog(), Certs: n.report.Certificates, Logger: n.logger}).Run)
	s.run("memory", time.Second, n.memory.run)
	s.run("settings", time.Second, n.reloadOnSignal)
	s.run("lag", time.Second, func(ctx context.Context) error { return n.trees.Track(ctx, n.log) })
	if err := n.startTrees(s); err != nil {
		s.fail(err)
		return
	}
	s.run("rules", time.Second, n.followRules).flushes()
	if n.opts.Visit {
		return
	}
	if n.opts.Credential != nil {
		s.run("rejoin", time.Second, n.rejoin).flushes()
	}
	s.run("other clusters", time.Second, (&peers.OutsiderSearch{
		Addresses: slices.Concat(n.cfg.Seeds, n.file.FormerAddresses), Dial: n.server, Peers: n.peers,
	}).Run)
	s.run("states of the trees", time.Second, n.trees.Observe)
	s.run("early staging", time.Second, func(ctx context.Context) error { return n.trees.StageEarly(ctx, n.blobs.Arrivals()) }).flushes()
	s.run("held deletions", time.Second, n.deletions.Run)
	s.run("summaries of the trees", time.Second, n.trees.KeepSummaries)
	s.run("leader's word", time.Second, n.report.FollowLeader)
	s.run("readiness", 1500*time.Millisecond, n.report.AnnounceReadiness)
	s.run("acknowledgements", time.Second, n.report.Acknowledge)
	s.run("findings", time.Second, func(ctx context.Context) error { return n.report.LogFindings(ctx, n.logger) })
	s.run("notifications", time.Second, n.notifier.Run).flushes()
	s.run("last hour", time.Second, n.report.RecordLastHour)
	s.run("keeper", time.Second, n.keeper.Run).flushes()
	s.run("targets", 2*time.Second, n.upkeep.Run)
	s.run("refill", time.Second, n.refill).flushes()
	s.run("cleanup", time.Second, n.cleanup().Run).flushes()
	s.run("repair", time.Second, n.repair.Run).flushes()
	if n.cfg.Scrub > 0 {
		s.run("scrub", time.Second, n.scrubber.Run)
	}
	s.run("calls of members", time.Second, n.route)
	if n.web != nil {
		s.run("http", 1500*time.Millisecond, n.web.Run)
	}
	s.run("local socket", time.Second, n.serveLocal)
	n.supervise(s)
}

// clusterLog returns the log for parts that a change of files need not wake.
func (n *Node) clusterLog() raftstore.WithoutFiles { return raftstore.WithoutFiles{Store: n.log} }

func (n *Node) cleanup() *content.Cleanup {
	return &content.Cleanup{
		Self: n.file.Node, Log: n.log, Keep: func() config.History { return n.settings.current().History }, Blobs: n.blobs,
		Trees: n.trees, Now: n.peers.Clock, Logger: n.logger,
	}
}

// serveLocal answers the commands on this machine until ctx ends.
func (n *Node) serveLocal(ctx context.Context) error {
	failed := make(chan error, 1)
	go func() { failed <- n.localSrv.Serve(local.Identify(n.local)) }()
	pulse.Idle(ctx)
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	_ = os.Remove(local.Socket(n.cfg.DataDir)) // from now on, commands find no daemon
	n.localSrv.Stop()                          // open calls end, because a `wait` has nothing to wait for any more
	if err := <-failed; err != nil && !errors.Is(err, grpc.ErrServerStopped) && !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

func (n *Node) renewer() *certificates.Renewer {
	return &certificates.Renewer{
		Identity: n.identity, Files: datadir.IdentityFiles(n.cfg), OwnPKI: n.cfg.TLS.Own(), Dial: n.server, Now: time.Now, Logger: n.logger,
		Log: n.clusterLog(), LogRead: n.members.LogRead, Prune: n.server.Prune, Reload: n.renew, Life: n.cfg.TLS.Lifetime.Std(),
		Others: n.members.OtherIDs, Sign: n.selfSigner().SignWith(n.signer(), n.members.LogRead),
	}
}

func (n *Node) registerCluster() {
	service := api.NewCluster(api.ClusterConfig{
		Self: n.file.Node, Log: n.log, Peers: n.peers, Dial: n.server, Forward: n.forward, CurrentTrees: n.trees.Wanted,
		WaitApplied: n.report.WaitApplied, Standings: n.voterControl.Fresh, Signer: n.signer(), Now: time.Now,
		Explain: n.explainer(), TreeStates: n.trees.FreshStates, Deletions: n.deletions,
	})
	pb.RegisterClusterServer(n.server.GRPC(), service)
	pb.RegisterHeartbeatServer(n.server.GRPC(), peers.HelloServer{Hello: service.Hello})
	pb.RegisterMemberRulesServer(n.server.GRPC(), n.rulesService())
	pb.RegisterFeedServer(n.server.GRPC(), n.feeding)
	join := api.JoinConfig{
		Log: n.log, Ready: n.knowsTrees, TrustedCAs: n.identity.CAPEM, Signer: n.signer(), Addresses: n.book.Members, Now: time.Now,
		Logger: n.logger, Refusals: n.server.Refusals(), MembersMax: func() int { return n.settings.current().MembersMax },
		Rules: n.joinerRules, ClusterRules: n.log.Rules,
		HoldsSeat: n.voterControl.HoldsSeat, Peers: n.peers, Dial: n.server, Leader: n.log.Leader,
	}
	pb.RegisterJoinServer(n.server.JoinGRPC(), api.NewJoin(join))
	n.registerDepartures(join)
	pb.RegisterJoinSecretServer(n.server.JoinGRPC(), api.NewJoinSecret(n.log, n.identity, n.server.Refusals()))
	pb.RegisterJoinInfoServer(n.server.JoinGRPC(), api.NewJoinInfo(api.JoinInfoConfig{
		Log: n.log, Ready: n.knowsTrees, CurrentTrees: n.trees.Wanted, Refusals: n.server.Refusals(),
	}))
}

// localService answers this machine's commands and the status page.
func (n *Node) localService() pb.LocalServer {
	cfg := n.localConfig()
	if !n.opts.Visit {
		cfg.Router = n.router
	}
	return consoleService{LocalServer: n.supervisors.Serve(api.NewLocal(cfg)), journal: n.journal, settings: n.settings.current}
}

func (n *Node) localConfig() api.LocalConfig {
	return api.LocalConfig{
		Self: n.file.Node, Name: n.file.Name, Version: n.opts.Version, Log: n.log, Dial: n.server, Peers: n.peers, Trees: n.trees,
		Blobs: n.blobs, Carrier: n.carrier, Identity: n.identity, SSHTargets: n.sshTargets, Proposals: n.counted,
		WaitApplied: n.report.WaitApplied, Lacking: n.keeper.Lacking, KnowsCommitted: n.report.KnowsCommitted, Traffic: n.report.Traffic,
		Status: n.report.Status, LastHour: n.report.LastHour.Status, Targets: n.report.Targets, Certificates: n.report.Certificates,
		Diverged: n.report.Diverged,
		Explain:  n.explainer(), Settings: n.reportSettings, Drain: n.drain, Work: &n.work,
		Rules: n.rulesService(), Leaving: n.leaving, Movers: n.movers(), Logger: n.logger, Idle: n.opts.DryRun,
	}
}

// currentPollInterval is how often current polls. Watch does not report that the log is read.
const currentPollInterval = 50 * time.Millisecond

// current waits until this node knows what is committed, and every tree of its settings is
// open.
func (n *Node) current(ctx context.Context) error {
	for !n.members.LogRead() || !n.trees.Complete() {
		if err := wait.For(ctx, currentPollInterval); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) explainer() *api.Explainer {
	return &api.Explainer{
		Self: n.file.Node, Name: n.file.Name, Peers: n.peers, Trees: n.trees, Blobs: n.blobs, Log: n.log,
		Diverged: n.report.Diverged, Idle: n.opts.DryRun,
	}
}

// knowsTrees waits until this node can name the cluster's trees to joining nodes.
func (n *Node) knowsTrees(ctx context.Context) error {
	if err := n.current(ctx); err != nil {
		return err
	}
	ch, stop := n.log.Watch()
	defer stop()
	for len(n.log.Trees()) == 0 {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ch:
		}
	}
	return nil
}
