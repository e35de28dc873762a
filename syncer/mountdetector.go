package syncer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Mounts gives the syncer the replicated state of the directories of one tree.
type Mounts interface {
	Shares() cluster.Shares
	// Member returns the name of a node, and reports whether it is a member of
	// the cluster.
	Member(cluster.NodeID) (name string, ok bool)
	// Removed reports whether a node was a member and was removed. Such a node
	// never comes back.
	Removed(cluster.NodeID) bool
	// Say informs the log about what this node sees beside its tree.
	Say(ctx context.Context, g cluster.MountReport) error
	// Former reports whether a path had some content in an earlier revision, as
	// far as the history goes back.
	Former(p manifest.Path, e manifest.Entry) bool
	// Stands reports whether the log refers to some content, now or in its
	// history. Such content is kept by the blob stores.
	Stands(ref manifest.BlobRef) bool
	// Heard returns when this node last knew that it has a leader. It knows
	// everything that the log had committed shortly before that.
	Heard() time.Time
}

// NoncePrefix and a node's id are the name of the note that has the node's nonce.
const NoncePrefix = noncePrefix

const (
	noncePrefix = "nonce-"
	// reportTimeout bounds one attempt to inform the log. reportRetryInterval is the pause after
	// a failed attempt.
	reportTimeout       = 5 * time.Second
	reportRetryInterval = 500 * time.Millisecond
	// missTries is how many looks must fail to find a nonce before it counts as
	// missing. missPause is the time between them.
	missTries = 4
	missPause = 700 * time.Millisecond
)

// missCounter counts the failed looks for a nonce.
type missCounter struct {
	nonce string
	looks int
}

// mountDetector finds out whether other nodes have the same directory. Each node
// puts a fresh nonce beside the tree, and reports through the log whose nonces it
// reads there. Whichever goroutine opens the root calls begin. run is one
// goroutine of Run.
type mountDetector struct {
	s    *Syncer
	wake await.Signal

	leaving sync.Mutex // held while a nonce is written; locked before mu

	mu         sync.Mutex
	view       mountView
	root       *worktree.OpenedRoot // the opened root that the nonce is for
	nonceRoot  *worktree.OpenedRoot // the opened root that has the nonce
	location   Location
	takenEpoch uint64 // epoch that this node has taken up as the steward
	// refuses is true if other nodes have the directory, too, and this node must
	// not take edits there.
	refuses       bool
	nonceTrouble  string // why the nonce could not be written, or the others' not be read
	reportTrouble string // why the last report to the log failed
	misses        map[cluster.NodeID]missCounter
	stagersRoot   *worktree.OpenedRoot // the opened root whose staging directories of removed nodes were listed
}

func newMountDetector(s *Syncer) *mountDetector {
	p := &mountDetector{s: s, wake: await.NewSignal(), misses: map[cluster.NodeID]missCounter{}}
	if s.cfg.Mounts == nil {
		return p
	}
	p.location.Unknown, p.location.Why = true, "the root was not opened yet"
	p.view = mountView{
		self: cluster.NodeID(s.cfg.Self), storage: s.cfg.Storage, mount: cluster.NewMountID(), announce: s.cfg.Announce,
		member: func(id cluster.NodeID) bool { _, ok := s.cfg.Mounts.Member(id); return ok },
		name: func(id cluster.NodeID) string {
			name, _ := s.cfg.Mounts.Member(id)
			return name
		},
	}
	p.view.storage = cmp.Or(p.view.storage, StorageAuto)
	return p
}

// begin puts a nonce into a root that was opened. It informs the loop where the
// tree is, as far as that is known at once. A directory without another node's
// nonce belongs to this node alone.
func (p *mountDetector) begin(g *worktree.OpenedRoot) {
	if p.s.cfg.Mounts == nil {
		return
	}
	p.mu.Lock()
	known := p.root == g
	p.root = g
	p.mu.Unlock()
	if known {
		if p.hasNonce(g) {
			return
		}
		p.forgetNonce(g)
	}
	p.leaveNonce(g, false)
	p.wake.Send()
}

// forgetNonce notes that a root has lost this node's nonce.
func (p *mountDetector) forgetNonce(g *worktree.OpenedRoot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.nonceRoot == g {
		p.nonceRoot = nil
	}
}

// leaveNonce puts a fresh nonce into a root, unless this node's nonce is there, and
// reads the nonces of the other nodes. again is true if that failed before. Then
// the nonce in the log stays until the new one is written, because other nodes
// may have missed it.
func (p *mountDetector) leaveNonce(g *worktree.OpenedRoot, again bool) {
	p.leaving.Lock()
	defer p.leaving.Unlock()
	p.mu.Lock()
	present := p.nonceRoot == g
	p.mu.Unlock()
	layout, err := layoutSuffix(g.FS)
	nonce := cluster.NewNonce() + layout + p.s.cfg.nonceSuffix()
	if !present && err == nil {
		err = g.FS.WriteNote(noncePrefix+p.s.cfg.Self, []byte(nonce))
	}
	found, rerr := p.readNonces(g.FS)
	p.mu.Lock()
	if p.root != g { // opened again meanwhile
		p.mu.Unlock()
		return
	}
	if !present && (!again || err == nil || p.view.nonce == "") {
		p.view.nonce, p.view.missed = nonce, map[cluster.NodeID]string{}
		p.view.checked = map[cluster.NodeID]string{}
		p.takenEpoch = 0
		clear(p.misses)
	}
	if err == nil {
		p.nonceRoot = g
	}
	if rerr == nil || !again {
		p.view.found = found
	}
	if err != nil && rerr == nil && len(found) == 0 { // read-only or full: if no other node has the directory, that is trouble enough
		p.view.nonce = ""
	}
	p.nonceTrouble = ""
	if err = errors.Join(err, rerr); err != nil {
		p.nonceTrouble = err.Error()
	}
	p.mu.Unlock()
	p.update()
}

// retryNonce retries a write or report of the nonce that failed when the root was opened. Until it
// works, this node does not know which nodes share the directory, and they do not know of this
// node.
func (p *mountDetector) retryNonce() (broken bool) {
	g, broken := p.trouble()
	if !broken || p.s.tree.Root().Verify(g) != nil {
		return broken
	}
	p.leaveNonce(g, true)
	_, broken = p.trouble()
	return broken
}

func (p *mountDetector) trouble() (g *worktree.OpenedRoot, broken bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.root, p.nonceTrouble != ""
}

// hasNonce reports whether this node's nonce is still beside the tree. A program
// that empties the directory deletes it.
func (p *mountDetector) hasNonce(g *worktree.OpenedRoot) bool {
	b, err := g.FS.ReadNote(noncePrefix + p.s.cfg.Self)
	p.mu.Lock()
	defer p.mu.Unlock()
	return err == nil && p.view.nonce != "" && string(b) == p.view.nonce
}

// checkMissed checks that this node's nonce is beside the tree, before it counts that
// another node does not find it. It reports whether that must be tried again.
func (p *mountDetector) checkMissed() (again bool) {
	log := p.s.cfg.Mounts.Shares()
	p.mu.Lock()
	g, mine := p.root, cluster.NodeNonce{Node: p.view.self, Nonce: p.view.nonce}
	news := map[cluster.NodeID]string{}
	for _, theirs := range log.Sightings {
		if theirs.MissesNonce(mine) && p.view.checked[theirs.Node] != theirs.Nonce {
			news[theirs.Node] = theirs.Nonce
		}
	}
	p.mu.Unlock()
	if len(news) == 0 {
		return false
	}
	if !p.hasNonce(g) {
		if _, err := g.FS.ReadNote(noncePrefix + p.s.cfg.Self); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return true
		}
		p.forgetNonce(g)
		p.leaveNonce(g, false)
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.root == g && p.view.nonce == mine.Nonce {
		maps.Copy(p.view.checked, news)
	}
	return false
}

// readNonces reads the nonces of other nodes beside the tree.
func (p *mountDetector) readNonces(root vfs.Shared) (map[cluster.NodeID]string, error) {
	out := map[cluster.NodeID]string{}
	names, err := root.ListNotes(noncePrefix)
	if err != nil {
		return out, fmt.Errorf("list the nonces beside the tree: %w", err)
	}
	for _, name := range names {
		id := cluster.NodeID(strings.TrimPrefix(name, noncePrefix))
		if string(id) == p.s.cfg.Self {
			continue
		}
		b, err := root.ReadNote(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return out, err
		}
		if n := strings.TrimSpace(string(b)); n != "" {
			out[id] = n
		}
	}
	return out, nil
}

// update decides where the tree is, informs the loop, and returns what to do
// next.
func (p *mountDetector) update() mountDecision {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.view.shares = p.s.cfg.Mounts.Shares()
	p.view.logUnread = !p.s.cfg.Log.CaughtUp()
	p.view.formerMates = p.view.matesOfLastRun()
	n := p.view.decide()
	was := p.refuses
	p.refuses = false
	switch {
	case p.view.nonce == "" && p.nonceTrouble != "":
		n = mountDecision{}
	case n.location.Mount != "" && p.s.cfg.Loop.Edits != manifest.EditsOffered:
		n.location = unknownLocation("write: never does not work in a directory that other nodes also use, because they propose the edits in it: set write: any, or give this node a directory of its own; until then this node does not change the tree")
		p.refuses = true
	case p.nonceTrouble != "":
		n.location = unknownLocation("this node cannot leave its nonce beside the tree: %s", p.nonceTrouble)
	case n.location.Unknown && n.report != nil && p.reportTrouble != "":
		n.location.Why += "; this node cannot report to the log what it sees there: " + p.reportTrouble
	}
	if p.refuses && !was {
		p.s.logger.Error("this node does not change the tree", "why", n.location.Why)
	}
	p.location = n.location
	acting := n.location.Steward == p.view.self && p.takenEpoch == n.location.Epoch && n.location.Mount != ""
	p.s.inbox.postLocation(loop.LocationChanged{
		Unknown: n.location.Unknown, Mount: n.location.Mount, Acting: acting, Epoch: n.location.Epoch, Known: n.location.Known,
		Failed: n.failed, MayHaveFailed: n.mayHaveFailed, Submounts: p.submounts(),
	})
	return n
}

// current returns where the tree is, and the epoch that this node has taken up.
func (p *mountDetector) current() (at Location, taken uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.location, p.takenEpoch
}

// setHoldsUnknown notes whether this node holds files that the cluster does not know.
func (p *mountDetector) setHoldsUnknown(unknown bool) {
	if p.s.cfg.Mounts == nil {
		return
	}
	p.mu.Lock()
	changed := p.view.joiner != unknown
	p.view.joiner = unknown
	p.mu.Unlock()
	if changed {
		p.wake.Send()
	}
}

// run follows the log until ctx ends.
func (p *mountDetector) run(ctx context.Context) {
	if p.s.cfg.Mounts == nil {
		return
	}
	ch, stop := p.s.cfg.Log.Watch()
	defer stop()
	for {
		var again <-chan time.Time
		if root, _ := p.trouble(); root != nil {
			pulse.Busy(ctx, pulse.Short)
			if d := p.step(ctx); d > 0 {
				again = time.After(d)
			}
		}
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return
		case <-ch:
		case <-p.wake:
		case <-again:
		}
	}
}

// step does everything that is due. It returns after which pause it must be
// called again at the latest, 0 for no limit.
func (p *mountDetector) step(ctx context.Context) time.Duration {
	pause := time.Duration(0)
	if p.retryNonce() {
		pause = noteCheckInterval
	}
	again := p.checkMissed()
	n := p.update()
	if n.awaitLog || again { // the end of reading the log causes no event
		pause = missPause
	}
	if n.lookForNonces {
		if err := p.lookFor(); err != nil {
			p.s.logger.Debug("cannot look for other nodes' nonces", "err", err)
		}
		n, pause = p.update(), missPause
	}
	if n.report != nil {
		ctx, cancel := context.WithTimeout(ctx, reportTimeout)
		err := p.s.cfg.Mounts.Say(ctx, *n.report)
		cancel()
		p.mu.Lock()
		if p.reportTrouble = ""; err != nil {
			p.reportTrouble = err.Error()
		}
		p.mu.Unlock()
		p.update()
		if err != nil {
			p.s.logger.Debug("cannot report yet what this node sees beside the tree", "err", err)
			return reportRetryInterval
		}
	}
	if p.inherit(ctx) && pause == 0 {
		pause = noteCheckInterval
	}
	if !p.isSteward() {
		// The root may answer again, and this node could then be the steward.
		if p.s.noteCheck.failed.Load() && p.s.probe() != nil {
			return cmp.Or(pause, noteCheckInterval)
		}
		return pause
	}
	if p.takeUp() {
		return noteCheckTTL
	}
	return cmp.Or(pause, noteCheckInterval)
}

// lookFor looks for the nonces of nodes that report to see this node's nonce.
// First it writes its own nonce again, because that makes an NFS client read the
// directory anew.
//
// It must not run while leaveNonce writes a fresh nonce. Writing the old nonce over it
// would hide the one that the log knows from the other nodes for good.
func (p *mountDetector) lookFor() error {
	p.leaving.Lock()
	defer p.leaving.Unlock()
	p.mu.Lock()
	g, nonce, present := p.root, p.view.nonce, p.nonceRoot == p.root
	p.mu.Unlock()
	if !present {
		return errors.New("this node's own nonce is not there yet")
	}
	if err := p.s.tree.Root().Verify(g); err != nil {
		return err
	}
	if err := g.FS.WriteNote(noncePrefix+p.s.cfg.Self, []byte(nonce)); err != nil {
		return err
	}
	found, err := p.readNonces(g.FS)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.root != g {
		return nil
	}
	p.view.found = found
	missed := maps.Clone(p.view.missed)
	for _, theirs := range p.view.shares.Sightings {
		id := theirs.Node
		if id == p.view.self || !claimsToSee(theirs, p.view.self) || found[id] == theirs.Nonce {
			delete(missed, id)
			delete(p.misses, id)
			continue
		}
		m := p.misses[id]
		if m.nonce != theirs.Nonce { // it looks into another directory now
			m = missCounter{nonce: theirs.Nonce}
		}
		m.looks++
		if p.misses[id] = m; m.looks >= missTries {
			missed[id] = theirs.Nonce
		}
	}
	p.view.missed = missed
	return nil
}
