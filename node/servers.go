package node

import (
	"context"
	"errors"
	"net"
	"os"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/checkout"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/api"
	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/members/lineage"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/internal/report"
	"github.com/gatesync/gatesync/internal/report/notify"
	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/internal/rollout/handover"
	"github.com/gatesync/gatesync/internal/rollout/ready"
	"github.com/gatesync/gatesync/internal/web"
	"github.com/gatesync/gatesync/internal/web/page"
	"github.com/gatesync/gatesync/internal/web/session"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// servers has the parts that answer commands, members, browsers and load balancers.
type servers struct {
	*replication
	report   *report.Report
	history  *ready.History // what leaders have said was committed
	notifier *notify.Notifier
	router   *remote.Router
	journal  *remote.Journal
	page     *page.Page   // nil if the HTTP port is off
	web      *web.Server  // the same
	local    net.Listener // nil on a visit
	localSrv *grpc.Server
}

func (n *servers) open() error {
	n.history = ready.NewHistory(n.started)
	n.report = n.newReport()
	n.own = n.report
	n.lineage.Open(lineage.Node{
		Settings: n.cfg, File: n.file, AtStart: n.began, Instance: n.instance, Visit: n.opts.Visit, Host: n.opts.Host, Record: n.record,
		Log: n.log, Server: n.server, Instances: n.instances, Members: n.members, Book: n.book, Peers: n.peers, Outsiders: &n.otherClusters,
		Life: n.life, Self: n.self, State: n.report.Hello, Has: n.blobs.Has, Complete: n.keeper.CompleteTo,
		Passive: n.opts.passive, Repeatable: n.opts.repeatable, Logger: n.logger,
	})
	n.log.LeadNewCluster() // the guard has refused elections until now
	n.report.AddPart(n.supervisors.AddStatus)
	n.report.AddPart(n.addSetupStatus)
	n.report.AddPart(n.addLostLogStatus)
	n.registerCluster()
	n.wireNotifier()
	if err := n.openRouter(); err != nil || n.opts.Visit {
		return err
	}
	return n.openDoors()
}

func (n *servers) start(s *stages) {
	if n.opts.Visit {
		return
	}
	s.run("leader's word", time.Second, n.report.FollowLeader)
	s.run("readiness", 1500*time.Millisecond, n.report.AnnounceReadiness)
	s.run("acknowledgements", time.Second, n.report.Acknowledge)
	s.run("findings", time.Second, func(ctx context.Context) error { return n.report.LogFindings(ctx, n.logger) })
	s.run("notifications", time.Second, n.notifier.Run).flushes()
	s.run("last hour", time.Second, n.report.RecordLastHour)
	s.run("calls of members", time.Second, n.route)
	if n.web != nil {
		s.run("http", 1500*time.Millisecond, n.web.Run)
	}
	s.run("local socket", time.Second, n.serveLocal)
	if n.opts.Supervise != nil && len(s.failed) == 0 { // it is the last part
		s.run("service", 2*time.Second, func(ctx context.Context) error { return n.opts.Supervise(ctx, n.stuckInside) })
	}
}

func (n *servers) newReport() *report.Report {
	return &report.Report{
		Version: n.opts.Version, Started: n.started, Visit: n.opts.Visit, DryRun: n.opts.DryRun, Config: n.cfg,
		Settings: n.settings.current, Work: &n.work,
		File: n.file, Record: n.record, Presence: n.presence, Loops: &n.loops,
		Identity: n.identity, Instances: n.instances, Log: n.log, Life: n.life, Members: n.members, Book: n.book, Peers: n.peers,
		Seen: n.seen, History: n.history, Role: &n.ownRole, Feeder: n.feeding, Receiver: n.following,
		Trees: n.trees, Proposals: n.counted.Totals, Blobs: n.blobs, Keeper: n.keeper, Repair: n.repair, Scrubber: n.scrubber,
		Push: n.push, Share: n.share, Upkeep: n.upkeep, MemoryTrouble: n.memory.Trouble, Drained: n.drain.Drained,
		DrainClaimed: n.drain.IsClaimed,
		IsSet:        n.settings.isSet,
		Gateways:     n.gateways(), Divergence: n.divergence, Deletions: n.deletions,
		OtherClusters: &n.otherClusters, ListCheck: &n.listCheck, RejoinRefusal: &n.rejoinRefusal,
		Silences: n.silences, Departing: n.leaving.Departing, Standby: n.supervisors.Standby, Movers: n.movers(),
		Restarter: n.restarter,
	}
}

// openDoors opens the HTTP port and the local socket, which only a daemon has.
func (n *servers) openDoors() (err error) {
	service, links := n.localService(), &pageService{sessions: session.NewStore(time.Now)}
	if n.cfg.HTTP != "" {
		source := pageCluster{n.log, n, service}
		n.page = page.New(overview.Gatherer{Source: pageSource{source}, Advise: n.opts.Advise}, n.cfg.HTTPToken)
		n.page.Browse(source)
		n.settings.follow(func(c config.Config) {
			n.page.SetToken(c.HTTPToken)
			n.page.SetTokenAlways(c.HTTPTokenAlways)
		})
		console := page.NewConsole(n.page, links.sessions, n.file.Name, n.router.Client)
		cfg := web.Config{Listen: n.cfg.HTTP, Source: n.report, Page: n.page, Console: console, Log: n.logger, Host: n.opts.Host}
		cfg.Gateway = n.report
		cfg.Checked = n.restarter
		cfg.OthersServe = n.restarter.OthersServe
		n.web, err = listenHTTP(cfg, n.cfg.HTTPUnset)
		if err != nil {
			return err
		}
		n.onClose(n.web.Close)
		n.report.HTTP, links.address = n.web.Addr(), n.web.Addr()
	}
	if n.local, err = local.ListenOn(n.opts.Host, n.cfg.DataDir); err != nil {
		return err
	}
	n.onClose(func() error { return errors.Join(n.local.Close(), os.Remove(local.Socket(n.cfg.DataDir))) })
	n.localSrv = n.router.SocketServer(service)
	n.notifier.ServeCommands(n.localSrv)
	pb.RegisterProgramServer(n.localSrv, local.ProgramServer{Number: n.opts.Version})
	pb.RegisterPageServer(n.localSrv, links)
	pb.RegisterRecoveryServer(n.localSrv, lineage.Recovery{Guard: &n.lineage, Opened: n.started})
	return nil
}

// serveLocal answers the commands on this machine until ctx ends.
func (n *servers) serveLocal(ctx context.Context) error {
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

func (n *servers) registerCluster() {
	service := api.NewCluster(api.ClusterConfig{
		OpenTrees: n.trees,
		Self:      n.file.Node, Log: n.log, Peers: n.peers, Dial: n.server, Forward: n.forward, CurrentTrees: n.trees.Wanted,
		WaitApplied: n.report.WaitApplied, Standings: n.voterControl.Fresh, Signer: n.signer(), Now: time.Now,
		Explain: n.explainer(), TreeStates: n.trees.FreshStates, Deletions: n.deletions,
	})
	pb.RegisterClusterServer(n.server.GRPC(), service)
	pb.RegisterHeartbeatServer(n.server.GRPC(), peers.HelloServer{Hello: service.Hello})
	n.peers.Register(n.server.GRPC())
	pb.RegisterMemberRulesServer(n.server.GRPC(), n.rulesService())
	pb.RegisterFeedServer(n.server.GRPC(), n.feeding)
	join := api.JoinConfig{
		Log: n.log, Ready: n.knowsTrees, TrustedCAs: n.identity.CAPEM,
		Signer: n.signer(), Addresses: n.book.Members, Now: time.Now,
		Logger: n.logger, Refusals: n.server.Refusals(), MembersMax: func() int { return n.settings.current().MembersMax },
		Rules: n.joinerRules, ClusterRules: n.log.Rules,
		HoldsSeat: n.voterControl.HoldsSeat, Peers: n.peers, Dial: n.server, Leader: n.log.Leader,
	}
	join.RootAccess = n.rootAccess
	n.registerDepartures(join)
	joins := &lineage.Survivor{
		Guard: &n.lineage, JoinServer: api.NewJoin(join), JoinSecretServer: api.NewJoinSecret(n.log, n.identity, n.server.Refusals()),
	}
	joins.JoinInfoServer = api.NewJoinInfo(api.JoinInfoConfig{
		Log: n.log, Ready: n.knowsTrees, CurrentTrees: n.trees.Wanted, Refusals: n.server.Refusals(),
		Gateway: n.joinerGateway, Listing: n.joinerListing,
	})
	pb.RegisterJoinServer(n.server.JoinGRPC(), joins)
	pb.RegisterJoinSecretServer(n.server.JoinGRPC(), joins)
	pb.RegisterJoinInfoServer(n.server.JoinGRPC(), joins)
}

// localService answers this machine's commands and the status page.
func (n *servers) localService() pb.LocalServer {
	cfg := n.localConfig()
	if !n.opts.Visit {
		cfg.Router = n.router
		cfg.Handover = func(v manifest.View) handover.Situation { return n.gateways().Handover(n.log, v, n.started) }
	}
	return consoleService{LocalServer: n.supervisors.Serve(api.NewLocal(cfg), n.restarter), node: n}
}

func (n *servers) localConfig() api.LocalConfig {
	return api.LocalConfig{
		Started: n.started, StartRevision: n.startRevision, Log: n.log,
		Self: n.file.Node, Name: n.file.Name, Version: n.opts.Version, Dial: n.server, Peers: n.peers, Trees: n.trees,
		Blobs: n.blobs, Carrier: n.carrier, Identity: n.identity, SSHTargets: n.sshTargets, Proposals: n.counted,
		WaitApplied: n.report.WaitApplied, Lacking: n.keeper.Lacking, KnowsCommitted: n.report.KnowsCommitted, Traffic: n.report.Traffic,
		GatewaysOf: n.report.GatewaysOf, LacksDaemon: n.report.LacksDaemon, LogRead: n.members.LogRead,
		Status: n.report.Status, LastHour: n.report.LastHour.Status, Targets: n.report.Targets, Certificates: n.report.Certificates,
		Diverged: n.report.Diverged, CompareTarget: n.upkeep.Compare, LockAnswered: n.lockRuns.Answered,
		Explain: n.explainer(), Settings: n.reportSettings, CheckSettings: n.settings.checkProposed, Drain: n.drain, Work: &n.work,
		Rules: n.rulesService(), Leaving: n.leaving, Dir: n.dir, Movers: n.movers(), Logger: n.logger, Idle: n.opts.DryRun,
	}
}

func (n *servers) explainer() *api.Explainer {
	return &api.Explainer{
		Self: n.file.Node, Name: n.file.Name, Peers: n.peers, Trees: n.trees, Blobs: n.blobs, Log: n.log,
		Diverged: n.report.Diverged, Idle: n.opts.DryRun,
	}
}

// rootAccess returns the access to the directory of each tree, in the form of the rule root_access.
func (n *servers) rootAccess() map[string]string {
	all := map[string]string{}
	for _, t := range n.trees.Wanted() {
		all[t.Name] = checkout.RootAccess(t.Path)
	}
	return all
}
