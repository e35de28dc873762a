package tree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"syscall"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/datadir/brief"
	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/lostedit"
	"github.com/gatesync/gatesync/syncer/openfile"
	"github.com/gatesync/gatesync/syncer/operation"
	"github.com/gatesync/gatesync/syncer/product"
	"github.com/gatesync/gatesync/syncer/rules"
	"github.com/gatesync/gatesync/syncer/treelink"
	"github.com/gatesync/gatesync/syncer/worktree"
)

var errStrayed = errors.New("the gateway's path was switched between the mount and the standby copy; the daemon follows it")

// open opens the tree where it is now, in three parts: its directory, its gateway, and the loop between the directory and the log.
func (p *parts) open(ctx context.Context, t config.Tree) (openTree, error) {
	first := p.Current() == nil
	t, ruledUpTo := p.withNewestIgnore(t, first)
	dir, err := p.locateDirectory(ctx, t, first)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, dir.mount.Hurry)()

	gateway, err := p.openGateway(t, dir)
	if err != nil {
		return nil, err
	}

	p.prepareDirectory(t, dir, gateway)
	versions := newUpgrade(p, product.Of(dir.main.Preset, dir.main.Path))
	sy, err := p.openLoop(t, ruledUpTo, dir, gateway, versions)
	if err != nil {
		return nil, err
	}

	versions.syncer = sy
	gateway.root.syncer.Store(sy)
	return opening{p, versions, &trees.Tree{
		Config: t, Syncer: sy, Gate: dir.mount, Release: gateway.released, Ignore: dir.worktree.Ignore,
		Proposer: gateway.proposer, Deployer: p.deployer, ProductVersion: versions.reported,
	}}, nil
}

// directory is the part of an opening that says where the files are, and how they are read and written.
type directory struct {
	at       relocate.Location
	mount    *vfs.Gate // all calls for the path pass it, so that a mount that hangs does not delay other trees
	worktree worktree.Config
	options  vfs.Options
	main     config.Tree // the tree by which the product around this one is recognized
	first    bool        // this run has not opened the tree before
	detached bool        // the tree has forgotten its former directory
}

// locateDirectory finds out where the tree is, and makes the records describe that directory.
func (p *parts) locateDirectory(ctx context.Context, t config.Tree, first bool) (*directory, error) {
	dir := &directory{first: first, detached: first && p.detached}
	common, err := p.configure(t)
	if err != nil {
		return nil, fmt.Errorf("tree %s: %w", t.Name, err)
	}
	if err := p.prepareRecords(ctx, common); err != nil {
		return nil, err
	}

	dir.worktree = common.Worktree
	dir.options = common.RootOptions
	dir.at = p.mover.Location()
	dir.mount = vfs.NewGate(dir.at.Root)
	p.gate.Store(dir.mount)
	return dir, nil
}

// prepareDirectory completes the settings of the worktree, and makes a missing root that is to get the cluster's files.
func (p *parts) prepareDirectory(t config.Tree, dir *directory, gateway *gatewayPart) {
	n, cfg, root := p.node, &dir.worktree, dir.at.Root
	if gateway.follower != nil { // a log that claims no file is evidence, and no log is none
		cfg.Writer = gateway.follower.Writer
		cfg.Witness = gateway.follower
	}
	cfg.Records = datadir.Dir(n.Fixed.DataDir).Records(t.Name)
	cfg.Ahead = n.Ahead[t.Name]
	cfg.OpenRoot = func() (vfs.FS, error) { return p.openRoot(t, dir) }

	if dir.first {
		p.repairs = p.files.RepairRequested()
		cfg.ClusterWins = p.prepareFirstRoot(t, root, dir.mount)
	} else {
		cfg.ClusterWins = !dir.at.Moved && p.Current().Syncer.Starting() // new rules have interrupted the start
	}

	dir.main = product.TreeOf(t, n.Trees.Wanted())
	cfg.Reinstalls = worktree.Reinstalls{
		Path: root, MainPath: dir.main.Path, MainPreset: dir.main.Preset, Repointed: dir.detached, Unpacked: n.unpacked,
		Deploying: gateway.isDeploying, MakeRoot: func() error { return dir.mount.Do("mkdir", func() error { return makeRoot(root) }) },
	}
}

// openRoot implements worktree.Config.OpenRoot.
func (p *parts) openRoot(t config.Tree, dir *directory) (vfs.FS, error) {
	if p.mover.Strayed() { // the records describe the other directory
		return nil, errStrayed
	}
	if err := p.checkFit(t, dir.mount); err != nil {
		return nil, err
	}

	opened, err := p.node.Apart.OpenRoot(t.Name, dir.mount, dir.at.Root, dir.options)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w (%w)", vfs.ErrRootMissing, err) // that error names the remedy
	}
	return opened, err
}

// openLoop opens the syncer, which keeps the directory equal to the part of the log that the gateway may have.
func (p *parts) openLoop(
	t config.Tree, ruledUpTo manifest.Revision, dir *directory, gateway *gatewayPart, up *upgrade,
) (*syncer.Syncer, error) {
	n, at := p.node, dir.at
	settings := syncer.Config{
		Config: dir.worktree, Self: string(n.File.Node), Log: gateway.proposer, Links: n.Links,
		Carrier: n.Carrier, Inline: n.Carrier.Inline.Pack, PutAndSend: n.Carrier.PutAndSend,
		MakeRoot: dir.worktree.Reinstalls.MakeRoot, Loop: p.loopSettings(t, dir, up),
		Mounts: p.mounts, Storage: t.Storage, Announce: at.Moved, Nudge: t.Nudge, ScanInterval: n.Fixed.Scan.Std(),
		HasStandby: t.Standby != "", LeftFailed: p.mover.LeftFailed(),
		OtherTreeRestored: p.otherTreeRestored, FoundUnconfirmed: n.Found.in(at.Root),
	}
	if at.Away && t.Storage == syncer.StorageDirect { // the setting describes the directory that the tree has left
		settings.Storage = syncer.StorageAuto
	}
	p.awaitConfirmation(&settings, gateway.released, at.Since)
	if n.Newest != nil && !n.DryRun {
		_, common := n.Newest()
		settings.Loop.ClusterIgnore = rules.Ignored(rules.Of(common, t.Name))
		settings.Log = &ruledLog{Log: gateway.proposer, opened: t, upTo: ruledUpTo, newest: n.Newest, read: n.Members.LogRead}
	}
	p.connectGateway(&settings, gateway)

	sy, err := syncer.Open(settings)
	if err != nil {
		return nil, err
	}
	if gateway.isDeploying() {
		sy.Pause()
	}
	return sy, nil
}

// loopSettings returns the settings of the loop that need nothing from the log.
func (p *parts) loopSettings(t config.Tree, dir *directory, versions *upgrade) loop.Config {
	n := p.node
	quiet, _ := t.Hooks.QuietTimes() // validated
	c := loop.Config{
		Adopt: n.File.Adopt && !dir.detached, WholeImport: true, Order: manifest.OrderOf(t.Preset), MaxDelete: deleteLimit(t),
		LostLock: n.LostLock, History: p.mounts.keptCommits, Drafts: t.Hooks.AwaitsWriters() && !n.DryRun, BusyAfter: quiet.Busy,
		Refreshed: n.refreshedFiles(t),
	}
	if t.Hooks.AwaitsEvidence() {
		c.BusyAfter, c.IsRoutine = busyAfter, n.routineFiles(t)
	}
	if p.renewed {
		c.Adopt = p.agreed.Made
	}
	if versions.dir.HasVersions() {
		c.OtherVersion = versions.brought
	}
	return c
}

// prepareFirstRoot makes the missing root of a tree that is new here, before the first opening in this run.
// It reports whether the cluster's files replace those that the root has.
func (p *parts) prepareFirstRoot(t config.Tree, root string, gate *vfs.Gate) (clusterWins bool) {
	if t.Storage == syncer.StorageDirect || p.node.DryRun {
		return false
	}

	if newHere := p.detached || !p.atStart; newHere {
		p.makeMissingRoot(root, gate)
		return false
	}
	return p.node.Fixed.ClusterWins || p.repairs
}

// configure returns the settings for every directory of the tree.
func (p *parts) configure(t config.Tree) (c relocate.Config, err error) {
	n, f := p.node, p.agreed
	ignore, err := manifest.NewIgnore(cmp.Or(t.Preset, "plain"), t.Ignore)
	if err != nil {
		return c, err
	}
	if p.atStart && p.Current() == nil {
		ignore = cmp.Or(n.Ignores[t.Name], ignore)
	}
	edits, err := manifest.ParseEdits(n.Fixed.Direction(t))
	if err != nil {
		return c, err
	}
	uid, gid, err := config.ParseOwner(t.Owner)
	if err != nil {
		return c, fmt.Errorf("owner %q: %w", t.Owner, err)
	}
	w := worktree.Config{
		Tree: t.Name, ClusterID: n.File.Cluster, TreeID: f.ID,
		Generation: f.Generation, Since: f.KeepFrom, Aside: f.Returned, Joiner: !f.Made, Edits: edits,
		Unmarked: func() bool { return true }, KeepMarker: t.Storage == syncer.StorageDirect,
		Blobs: n.Blobs, Ignore: ignore, Reserve: int64(n.Fixed.FreeReserve),
		Evidence:  evidenceOf(cmp.Or(n.Fixed.GatewayRole, n.File.GatewayRole), edits),
		InHistory: p.mounts.InHistory, Host: n.Host, BootID: n.BootID, Logger: n.Logger,
		Access: n.accessPolicy(t.Name), Owner: vfs.Owner{UID: uid, GID: gid},
		Connected:    func() treelink.Dirs { return treelink.Connected(n.Trees.Wanted(), t.Name) },
		TreeOfFolder: func(link string) string { return kinds.TreeBehind(link, t.Name, n.Trees.Wanted()) },
	}
	w.ShortLived = n.Visit || new(brief.Run).Lasts(n.Fixed.DataDir)
	w.OpenDocuments = openfile.HasDocuments(t.Preset)
	if t.ModeMask != 0 {
		w.ModeMask = worktree.DefaultModeMask &^ uint32(t.ModeMask)
	}
	if gateway, unpacks := kinds.Named(t.Preset).(kind.Unpacking); unpacks {
		machine, paths := system.Machine{Proc: n.Host.Proc()}, []string{t.Link, t.Path}
		w.HasOtherWAR = gateway.UnpackedFolders(machine, paths)
		w.InnerBases = gateway.InnerBases(machine, paths)
	}
	w.Rewritten = n.refreshNoter(t)
	if manifest.Refuses(t.Preset) {
		w.Earlier = (&versionHistory{tree: t.Name, log: n.Log, of: map[manifest.Path][]manifest.Entry{}}).Earlier
	}
	return relocate.Config{
		Tree: t, DataDir: n.Fixed.DataDir, Self: n.File.Node, Worktree: w, Launcher: n.Launcher, Carrier: n.Carrier, Logger: n.Logger,
		RootOptions: vfs.Options{Node: string(n.File.Node), Owner: w.Owner, Host: n.Host, Replicated: relocate.Replicated(w)},
	}, nil
}

func deleteLimit(t config.Tree) manifest.DeleteLimit {
	return cmp.Or(manifest.DeleteLimit(*t.MaxDelete), manifest.DefaultDeleteLimit())
}

// DeleteLimit implements relocate.Owner.
func (p *parts) DeleteLimit() manifest.DeleteLimit { return deleteLimit(p.Settings()) }

// prepareRecords makes the records describe the directory that the gateway reads. The tree is closed.
func (p *parts) prepareRecords(ctx context.Context, cfg relocate.Config) error {
	if err := p.load(); err != nil {
		return err
	}
	p.mover.Configure(cfg)
	ahead := p.node.Ahead[p.name]
	switch {
	case !p.node.DryRun:
		if err := p.mover.Recover(ctx, ahead); err != nil {
			return err
		}
	case p.mover.Interrupted():
		return fmt.Errorf("a move of tree %s was interrupted: `gatesync resync` without --dry-run completes it", p.name)
	}
	if p.Current() != nil && !p.renewed || !p.files.Detached() {
		return nil
	}
	p.detached = true
	return errors.Join(ahead.Close(), p.files.Forget())
}

// makeRoot makes the directory of a tree that is gone, with those above it.
func makeRoot(path string) error {
	err := access.MakeRoot(path)
	if errors.Is(err, syscall.EROFS) { // the service may write only inside its trees
		return fmt.Errorf("%w for the daemon: run `sudo mkdir -p %s`, and repeat this command after a few seconds", err, text.Quote(path))
	}
	return err
}

// makeMissingRoot makes the directory of a tree on a new volume. If that fails, the root is reported as lost.
func (p *parts) makeMissingRoot(path string, gate *vfs.Gate) {
	if err := gate.Do("mkdir", func() error { return makeRoot(path) }); err != nil && !errors.Is(err, fs.ErrExist) {
		p.owner.logger.Warn("cannot make the tree's directory", "err", err)
	}
}

// opening implements openTree.
type opening struct {
	of      *parts
	upgrade *upgrade
	*trees.Tree
}

func (o opening) publish() {
	o.of.upgrade.Store(o.upgrade)
	o.of.tree.Store(o.Tree)
	o.of.node.Trees.Add(o.Tree)
}

func (o opening) run(ctx context.Context) (err error) {
	if o.of.node.DryRun {
		return errors.Join(o.Syncer.RunIdle(ctx), o.Syncer.Close())
	}
	ctx, cancel := context.WithCancel(ctx)
	var beside sync.WaitGroup
	beside.Go(func() { o.Release.Run(ctx, o.Syncer) })
	beside.Go(func() { o.of.offerAgain(ctx, o.Tree) })
	beside.Go(func() { o.Deployer.Run(ctx) })
	beside.Go(func() { o.upgrade.run(ctx) })
	beside.Go(func() { o.endRepair(ctx) })
	err = o.Syncer.Run(ctx)
	cancel()
	o.Gate.Hurry()
	beside.Wait()
	return errors.Join(err, o.Syncer.Close())
}

// endRepair removes the request of `resync --cluster-wins` once the tree has given up its differences.
func (o opening) endRepair(ctx context.Context) {
	if !o.of.repairs { // a later request is for the next start
		return
	}
	if err := await.Change(ctx, o.Syncer.NextRound, func() bool { return !o.Syncer.Starting() }); err != nil {
		return
	}

	if err := o.closeRepairedEdits(); err != nil {
		o.of.owner.logger.Warn("cannot note what a repair has discarded, so the next wait lists it", "err", err)
	}
	if err := o.of.files.EndRepair(); err != nil {
		o.of.owner.logger.Warn("cannot note the end of a repair, so the cluster also wins at the next start", "err", err)
	}
}

// closeRepairedEdits keeps commands from reporting the damage that a repair has discarded as lost edits.
func (o opening) closeRepairedEdits() error {
	edits, _, err := o.Syncer.Worktree().LostEdits()
	if err != nil {
		return err
	}
	return o.Syncer.Worktree().SaveLostEdits(lostedit.CloseRepaired(edits))
}

func (o opening) pauseHooks(ctx context.Context) (func(), error) { return o.Release.PauseHooks(ctx) }

func (o opening) tune(t config.Tree) {
	o.Release.SetRollout(kinds.RolloutOf(t).Rules())
	o.Syncer.SetDeleteLimit(deleteLimit(t))
}

func (o opening) state() operation.Kind {
	switch hold := o.Release.Status().Hold; {
	case hold == nil:
		return operation.Idle
	case hold.Deployment != nil:
		return operation.Deploying
	}
	return operation.Held
}

// evidenceOf returns what shows a refusal by a gateway with this role. The role is "" on an upgraded
// node whose settings name none. A tree that takes no edits has no use for an undone one.
func evidenceOf(role string, edits manifest.Edits) worktree.Evidence {
	switch {
	case role == "":
		return worktree.EvidenceUnknown
	case role == config.WSO2Worker, edits != manifest.EditsOffered:
		return worktree.EvidenceContent
	}
	return worktree.EvidenceBackup
}
