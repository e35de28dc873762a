package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback"
	"github.com/gatesync/gatesync/fallback/share"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/notify"
	"github.com/gatesync/gatesync/internal/relocate"
	"github.com/gatesync/gatesync/internal/remote"
	"github.com/gatesync/gatesync/internal/samedeletion"
	"github.com/gatesync/gatesync/node/api"
	"github.com/gatesync/gatesync/node/certificates"
	"github.com/gatesync/gatesync/node/content"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/halt"
	"github.com/gatesync/gatesync/node/internal/tree"
	"github.com/gatesync/gatesync/node/leader"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/members"
	"github.com/gatesync/gatesync/node/observer"
	"github.com/gatesync/gatesync/node/opener"
	"github.com/gatesync/gatesync/node/peers"
	"github.com/gatesync/gatesync/node/ready"
	"github.com/gatesync/gatesync/node/report"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/node/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/pulse"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/wait"
	"github.com/gatesync/gatesync/web"
	"github.com/gatesync/gatesync/web/overview"
	"github.com/gatesync/gatesync/web/page"
	"github.com/gatesync/gatesync/work"
)

// Options are the options of Open.
type Options struct {
	Version string
	Log     *slog.Logger // nil: silent
	// Tuning sets the times of Raft. The zero value is for production.
	Tuning raftstore.Tuning
	// Visit is set if the node runs for one command only. Then it has no local socket and
	// no HTTP port, and never becomes a voter.
	Visit bool
	// Reload makes the node read its settings and the certificates of an own PKI again.
	Reload <-chan struct{}
	// Settings reads the settings again, with the place of each value. LogLevel is the level
	// of Log. If they are nil, nothing changes while the node runs.
	Settings func() (config.Config, []config.Setting, error)
	LogLevel *slog.LevelVar
	// DryRun opens and scans the trees, but does not change them.
	DryRun bool
	// Advise adds remarks to the findings on the status page. It may be nil.
	Advise func(status.Status, time.Time) []overview.Remark
	// Patience is how long the disk may take for the last writes; 0 means five seconds.
	// Then the node ends without waiting for them.
	Patience time.Duration
	// Credential returns the present token or secret, with which a node joins again if the cluster
	// no longer has it. It may be nil, and may return the zero value.
	Credential func() (Credential, error)
	// Supervise runs while the node answers commands. stuck lists the stuck loops that a restart may
	// help. An error stops the node. It may be nil.
	Supervise func(ctx context.Context, stuck func() []string) error
	// Launcher is the path of a gatesync program. Without it, a check sees a change only in {dir}.
	Launcher string
}

// Node is one gatesync daemon. Open builds it, and Run runs and closes it. Close is for a
// Node that was never run.
type Node struct {
	cfg     config.Config // for the keys that need a restart
	opts    Options
	dir     datadir.Dir
	logger  *slog.Logger
	started time.Time
	file    datadir.NodeFile // as it was when the node was opened
	record  *datadir.Record  // what has changed since

	lock         *os.File
	presence     *datadir.Presence // of the data directory
	identity     *transport.Identity
	blobs        *content.Store
	book         *peers.Book
	seen         *peers.Seen
	instances    *transport.Instances
	server       *transport.Server
	log          *raftstore.Store
	push         *fallback.Push
	share        *share.Share // nil if the settings name no share
	peers        *peers.Heartbeats
	forward      *observer.Forwarder
	ownRole      observer.Role
	topology     *observer.Topology
	feeding      *observer.Feeder
	following    *observer.Receiver
	trees        *trees.Set
	deletions    *samedeletion.Watcher
	supervisors  *tree.Group
	ahead        opener.Ahead
	apart        *datadir.OverlapGuard
	counted      *opener.CountedLog
	carrier      *content.Carrier
	keeper       *content.Keeper
	memory       *memoryLimiter
	settings     *settings
	work         work.Board
	renew        wait.Signal // asks for new certificates
	page         *page.Page  // nil without an HTTP port
	voterControl *leader.VoterControl
	repair       *content.Repair
	scrubber     *content.Scrubber
	upkeep       *target.Upkeep // of the targets that this node pushes to
	sshTargets   *api.SSHTargets
	local        net.Listener // nil on a visit
	localSrv     *grpc.Server
	router       *remote.Router
	journal      *remote.Journal
	web          *web.Server      // nil if the HTTP port is off
	began        raftstore.Peeked // what the log on disk said at the start
	format       *halt.Format
	members      *members.Members
	loops        pulse.Board // all loops of this daemon
	report       *report.Report
	history      *ready.History // what leaders have said was committed
	life         *halt.IncarnationGuard
	divergence   *halt.Divergence
	drain        *api.Drain

	otherClusters peers.OtherClusters
	rejoinRefusal atomic.Pointer[string] // why this node could not join again; nil if it has not tried
	leaving       *api.Leaving
	silences      *peers.Silences
	notifier      *notify.Notifier
}

// Open locks a data directory and builds its node. Nothing runs before Run.
func Open(cfg config.Config, o Options) (*Node, error) {
	n := &Node{
		cfg: cfg, opts: o, dir: datadir.Dir(cfg.DataDir), logger: o.Log, started: time.Now(),
		history: ready.NewHistory(time.Now()), drain: api.NewDrain(), renew: wait.NewSignal(),
	}
	if n.logger == nil {
		n.logger = slog.New(slog.DiscardHandler)
	}
	n.logger = deduplicate(n.logger)
	if err := n.open(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// open builds the parts. Each part needs only earlier ones. If one fails, Close closes
// those that exist.
func (n *Node) open() (err error) {
	if _, err = datadir.CompileIgnores(n.cfg); err != nil {
		return err
	}
	if n.apart, err = datadir.NewOverlapGuard(n.cfg); err != nil {
		return err
	}
	instance, err := n.takeDataDir()
	if err != nil {
		return err
	}
	n.cfg.Name = n.file.NameFor(n.cfg.Name)
	n.ahead = opener.ReadAhead(n.cfg, bootID())
	n.settings = newSettings(n.cfg, n.opts.Settings)
	n.cfg.Trees = nil // only the settings know them
	if level := n.opts.LogLevel; level != nil {
		n.settings.follow(func(c config.Config) { _ = level.UnmarshalText([]byte(c.Log.Level)) }) // validated
	}
	if err := n.loadIdentity(); err != nil {
		return err
	}
	n.book = peers.OpenBook(n.dir.PeersPath(), n.logger)
	n.members = members.New(n.file.Node, n.book)
	n.life = halt.NewIncarnationGuard(n.file, n.began, n.members, n.book)
	n.format = halt.NewFormat(n.began.Format)
	n.seen = peers.OpenSeen(n.dir.SeenPath(), n.logger)
	n.memory = newMemoryKeeper(n.logger)
	if err := n.listen(instance); err != nil {
		return err
	}
	if err := n.openStores(); err != nil {
		return err
	}
	n.ownRole.Open(n.file, n.log, func(observer bool, at uint64) error { return n.record.SaveRole(observer, at) })
	n.push = fallback.NewPush(n.file.Node, fallback.StoreOf(n.blobs), connections{n.server}, n.logger)
	n.push.Scratch(n.blobs.Scratch())
	n.push.UseEarly(n.blobs)
	n.settings.follow(func(c config.Config) { n.push.Limit(int64(c.Limit)) })
	if err := n.announceAddress(); err != nil {
		return err
	}
	if n.presence, err = n.dir.Watch(n.lock, n.cfg.Name); err != nil {
		return err
	}
	n.openRules()
	n.wire()
	if err := n.openRouter(); err != nil {
		return err
	}
	if n.opts.Visit {
		return nil
	}
	return n.openDoors()
}

// takeDataDir reads node.json and locks the data directory.
func (n *Node) takeDataDir() (instance transport.Instance, err error) {
	if n.file, err = n.dir.ReadNode(); err != nil { // before the lock, which would make a directory
		return instance, err
	}
	if n.lock, err = n.dir.LockWhenFree(); err != nil {
		return instance, err
	}
	switch wasOpen, err := n.dir.CloseToOthers(); {
	case err != nil:
		n.logger.Warn("other users can read the data directory, which has the key of the cluster's CA", "err", err)
	case wasOpen:
		n.logger.Warn("the data directory was open to other users, who may have read the key of the cluster's CA; it is closed now. " +
			"`gatesync rotate-ca` replaces the key")
	}
	before := n.file.CurrentIncarnation()
	if n.file.YieldTo <= before { // otherwise the node gives up its log, so its format does not matter
		if n.began, err = raftstore.Peek(n.dir.Raft()); err != nil { // a newer log is refused before anything is written
			return instance, err
		}
	}
	if n.file, instance, err = n.dir.Begin(n.logger); err != nil {
		return instance, err
	}
	n.dir.KeepSpare()
	if n.file.CurrentIncarnation() != before { // the log was given up
		n.began = raftstore.Peeked{}
	}
	return instance, nil
}

// loadIdentity reads key and certificate, and renews a certificate that has
// expired.
func (n *Node) loadIdentity() (err error) {
	n.identity, err = transport.LoadIdentity(datadir.IdentityFiles(n.cfg))
	switch {
	case errors.Is(err, fs.ErrNotExist) && !n.cfg.TLS.Own():
		return fmt.Errorf("%w (%w)", &datadir.PartError{DataDir: string(n.dir), Part: "tls"}, err)
	case err != nil:
		return fmt.Errorf("this node's identity: %w; restore the file from a backup; or "+cluster.ReplaceSelf, err)
	}
	if !n.cfg.TLS.Own() {
		certificates.RenewExpired(n.identity, datadir.IdentityFiles(n.cfg), n.selfSigner(), n.logger)
	}
	return nil
}

// listen opens the one port for everything between nodes.
func (n *Node) listen(instance transport.Instance) (err error) {
	n.instances = transport.NewInstances(n.file.Node, instance, n.seen.Runs(), n.seen.SaveSoon)
	n.server, err = transport.Listen(transport.Config{
		Listen: n.cfg.Listen, Identity: n.identity, ClusterID: n.file.Cluster, Self: n.file.Node,
		Resolve: n.book.Address, Found: n.book.Found, Failed: n.book.Failed, Member: n.members.Is, Lookup: n.members.Lookup, Log: n.logger,
		Formats:  transport.Formats{Knows: machine.MaxFormat, Active: n.format.Active, Outdated: n.format.Outdated},
		Instance: instance, Instances: n.instances, Refused: n.life.Refused, Proof: n.life.Proof, Outsider: n.otherClusters.Met,
		MemoryBudget: n.memory.budget.budget,
		Arrived:      func() { n.log.Redial() }, // the log is open before the server runs
	})
	if err != nil {
		return err
	}
	n.life.NoteIn(n.server.Refusals())
	return nil
}

// openStores opens the blob store and the log at the same time, because both read much.
func (n *Node) openStores() error {
	if err := blob.CheckFormat(n.dir.Blobs()); err != nil { // before the log can change
		return fmt.Errorf("open the blob store: %w", err)
	}
	var blobs errgroup.Group
	blobs.Go(func() (err error) {
		n.blobs, err = content.Open(n.dir, n.cfg, n.logger)
		return err
	})
	err := n.openLog()
	return cmp.Or(blobs.Wait(), err)
}

func (n *Node) openLog() (err error) {
	n.forward = &observer.Forwarder{Dial: n.server, Self: n.file.Node}
	n.log, err = raftstore.Open(raftstore.Config{
		Dir: n.dir.Raft(), ID: n.file.Node, Stream: n.server.Raft(), Log: n.logger,
		Forward: n.forward, Tuning: n.opts.Tuning, Reserve: logReserve(n.cfg), Loops: &n.loops,
		FirstSequence: n.file.CurrentIncarnation().Number() << 40, KnownRevision: n.treesRevision,
		KeepContent: func(files [][]byte) error { return n.blobs.PutDurable(files) }, // no changeset arrives before Run
	})
	if err != nil {
		return fmt.Errorf("open the log: %w", err)
	}
	n.members.SetLog(n.log)
	n.life.SetLog(n.log)
	n.format.SetLog(n.log)
	return nil
}

// logReserve returns how much disk space the log leaves free. It is an eighth of the reserve
// for content. So metadata can still be written when there is no room for content.
func logReserve(cfg config.Config) int64 { return max(1, int64(cfg.FreeReserve)/8) }

// announceAddress saves the address and the name of this node if they have changed.
func (n *Node) announceAddress() error {
	addr, _, err := datadir.AddressToward(n.cfg, n.server.Addr().String(), n.file.Address, n.cfg.Seeds)
	if err != nil {
		return err
	}
	moved := addr != n.file.Address || n.cfg.Name != n.file.Name
	if moved {
		n.file.Address, n.file.Name = addr, n.cfg.Name
		n.file.Epoch++
	}
	if moved || !n.file.HasLog {
		n.file.HasLog = true // it is open
		if err := n.dir.WriteNode(n.file); err != nil {
			return err
		}
	}
	if moved {
		n.logger.Info("this node has another address or name than before", "address", addr, "name", n.cfg.Name)
	}
	n.record = n.dir.Record(n.file)
	n.book.Learn(n.self())
	return nil
}

// self returns the facts about this node that the log should have.
func (n *Node) self() cluster.Member {
	var role cluster.Role
	if n.ownRole.Observes() {
		role = cluster.Follower
	}
	return cluster.Member{
		ID: n.file.Node, Name: n.file.Name, Address: n.file.Address, Store: n.blobs.ID(), Epoch: n.file.Epoch,
		Format: machine.MaxFormat, Witness: len(n.settings.current().Trees) == 0, Role: role,
	}
}

// wire connects the parts with each other.
func (n *Node) wire() {
	n.report = &report.Report{} // nothing calls it before Run
	n.trees = trees.NewSet(nil, n.logger)
	n.trees.Want(n.settings.current().Trees)
	n.trees.Work = &n.work
	n.wireObservers()
	n.peers = peers.New(peers.Config{
		Self: n.file.Node, Members: n.topology.Partners, Dial: n.server, Book: n.book, State: n.report.Hello, Started: n.started,
		Logger: n.logger, Zone: n.cfg.Zone,
		Topology: n.topology, LogUnread: n.members.Uncertain, Reached: n.instances.Reached, Back: n.trees.PeerBack, DemotedToObserver: n.ownRole.DemotedElsewhere,
	})
	n.silences = peers.NewSilences(n.peers, n.members.Others, n.seen)
	n.leaving = api.NewLeaving(n.cfg.Seeds)
	n.deletions = &samedeletion.Watcher{Self: n.file.Node, Trees: n.trees, Peers: n.peers, Log: n.log, Dial: n.server, Logger: n.logger}
	n.divergence = n.newDivergence()
	n.counted = opener.NewCountedLog(n.log)
	n.useShare()
	n.carrier = n.newCarrier()
	n.keeper = &content.Keeper{Log: n.log, Blobs: n.blobs.Store, Fetch: n.carrier.Fetch, Coming: n.carrier.Coming,
		Dropped: n.blobs.Dropped, Work: &n.work, Logger: n.logger}
	n.repair = &content.Repair{Cleanup: n.cleanup(), Blobs: n.blobs, Trees: n.trees, Current: n.current, Fetch: n.carrier.Fetch,
		Coming: n.carrier.Coming, Again: content.RepairAgain, Logger: n.logger}
	n.sshTargets = api.NewSSHTargets(n.cfg, n.logger)
	n.upkeep = n.newUpkeep()
	n.scrubber = &content.Scrubber{Blobs: n.blobs, Every: n.cfg.Scrub.Std(), Logger: n.logger}
	n.voterControl = &leader.VoterControl{
		Self: n.file.Node, Group: n.clusterLog(), Peers: n.peers, Now: time.Now, Logger: n.logger,
		Lacks:  n.keeper.LacksBlobs,
		Policy: n.settings.votes, Seeds: n.cfg.Seeds, Departing: n.leaving.Departing,
	}
	n.supervisors = tree.NewGroup(tree.Node{
		Fixed: n.cfg, File: n.file, Record: n.record, Ahead: n.ahead, Apart: n.apart, BootID: bootID(), DryRun: n.opts.DryRun,
		Visit: n.opts.Visit, Log: n.log, Members: n.members, Counted: n.counted, Blobs: n.blobs, Carrier: n.carrier, Trees: n.trees,
		Launcher: n.opts.Launcher, Logger: n.logger,
		Peer: func(id cluster.NodeID) ([]*pb.TreeState, bool) {
			h, _ := n.peers.Last(id)
			return h.State.GetTrees(), n.peers.Alive(id)
		},
	})
	n.settings.check = n.checkDirectories
	n.fillReport()
	n.report.AddPart(n.supervisors.AddStatus)
	n.push.Observe(fallback.Observer{
		Caller: func(ctx context.Context) cluster.NodeID { id, _ := transport.Peer(ctx); return id },
		Refused: func(peer cluster.NodeID, what string, why error) {
			n.server.Refusals().Note(string(peer), what, why)
		},
	})
	n.push.Register(n.server.GRPC())
	n.registerCluster()
	n.wireNotifier()
}

func (n *Node) movers() *relocate.Movers { return &relocate.Movers{Finder: n.supervisors} }

// fillReport gives the report all parts.
func (n *Node) fillReport() {
	*n.report = report.Report{
		Version: n.opts.Version, Started: n.started, Visit: n.opts.Visit, DryRun: n.opts.DryRun, Config: n.cfg, Settings: n.settings.current, Work: &n.work,
		File: n.file, Record: n.record, Presence: n.presence, Loops: &n.loops,
		Identity: n.identity, Instances: n.instances, Log: n.log, Life: n.life, Members: n.members, Book: n.book, Peers: n.peers,
		Seen: n.seen, History: n.history, Role: &n.ownRole, Feeder: n.feeding, Receiver: n.following,
		Trees: n.trees, Proposals: n.counted.Totals, Blobs: n.blobs, Keeper: n.keeper, Repair: n.repair, Scrubber: n.scrubber,
		Push: n.push, Share: n.share, Upkeep: n.upkeep, MemoryTrouble: n.memory.Trouble, Drained: n.drain.Drained,
		Gateways: n.gateways(), Divergence: n.divergence, Deletions: n.deletions,
		OtherClusters: &n.otherClusters, RejoinRefusal: &n.rejoinRefusal,
		Silences: n.silences, Departing: n.leaving.Departing, Standby: n.supervisors.Standby, Movers: n.movers(),
	}
}

// openDoors opens the HTTP port and the local socket, which only a daemon has.
func (n *Node) openDoors() (err error) {
	service, links := n.localService(), newPageService()
	if n.cfg.HTTP != "" {
		n.page = n.statusPage(service)
		n.settings.follow(func(c config.Config) { n.page.SetToken(c.HTTPToken) })
		console := page.NewConsole(n.page, links.sessions, n.file.Name, n.router.Client)
		cfg := web.Config{Listen: n.cfg.HTTP, Source: n.report, Page: n.page, Console: console, Log: n.logger}
		n.web, err = listenHTTP(cfg, n.cfg.HTTPUnset)
		if err != nil {
			return err
		}
		n.report.HTTP, links.address = n.web.Addr(), n.web.Addr()
	}
	if n.local, err = local.Listen(n.cfg.DataDir); err != nil {
		return err
	}
	n.localSrv = n.router.SocketServer(service)
	n.notifier.ServeCommands(n.localSrv)
	links.register(n.localSrv)
	return nil
}

// Close gives up a node that was never run. Run closes by itself.
func (n *Node) Close() error {
	errs := []error{n.ahead.Close()}
	if n.local != nil {
		errs = append(errs, n.local.Close(), os.Remove(local.Socket(n.cfg.DataDir)))
	}
	if n.router != nil {
		errs = append(errs, n.router.Close())
	}
	if n.web != nil {
		errs = append(errs, n.web.Close())
	}
	if n.log != nil {
		errs = append(errs, n.log.Close())
	}
	if n.push != nil {
		errs = append(errs, n.closeCarrier())
	}
	if n.server != nil {
		errs = append(errs, n.server.Close())
	}
	if n.blobs != nil {
		errs = append(errs, n.blobs.Close())
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	return errors.Join(errs...)
}

// bootID returns an id of this boot of the machine, or "" if the kernel has none.
func bootID() string {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}
