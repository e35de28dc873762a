package syncer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
)

// mountLog is the log's part of mounts for boxes that share a root.
type mountLog struct {
	hub     *hub
	mu      sync.Mutex
	w       *detectors
	removed map[cluster.NodeID]bool
	// epochs is the newest epoch of any steward.
	epochs uint64
	chosen cluster.NodeID // is named again when a mount was taken apart and found anew
}

// nodeMounts is one node's view of a mountLog. It implements Mounts.
type nodeMounts struct {
	*mountLog
	deaf atomic.Bool // the node hears from no leader and cannot report to the log
}

func (b *nodeMounts) Say(ctx context.Context, g cluster.MountReport) error {
	if b.deaf.Load() {
		return errors.New("no leader")
	}
	return b.mountLog.Say(ctx, g)
}

func (b *mountLog) change(fn func(*detectors)) {
	b.mu.Lock()
	fn(b.w)
	b.appoint(func(m cluster.Mount) bool { return m.Steward == "" })
	b.mu.Unlock()
	b.hub.mu.Lock()
	defer b.hub.mu.Unlock()
	for _, ch := range b.hub.watch {
		await.Signal(ch).Send()
	}
}

func (b *mountLog) Shares() cluster.Shares {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.w.shares
	s.Mounts = append([]cluster.Mount(nil), s.Mounts...)
	return s
}

func (b *mountLog) Member(id cluster.NodeID) (string, bool) { return string(id), !b.Removed(id) }

func (b *mountLog) Removed(id cluster.NodeID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.removed[id]
}

// remove removes a node from the cluster.
func (b *mountLog) remove(id cluster.NodeID) {
	b.change(func(w *detectors) {
		b.removed = map[cluster.NodeID]bool{id: true}
		w.forget(id)
	})
}

func (b *mountLog) Say(_ context.Context, g cluster.MountReport) error {
	b.change(func(w *detectors) { w.say(g) })
	return nil
}

func (b *mountLog) Former(p manifest.Path, e manifest.Entry) bool {
	b.hub.mu.Lock()
	defer b.hub.mu.Unlock()
	for _, c := range b.hub.commits {
		for _, ch := range c.Changes {
			if ch.Path == p && ch.New.SameContent(e) {
				return true
			}
		}
	}
	return false
}

func (b *mountLog) Stands(ref manifest.BlobRef) bool {
	b.hub.mu.Lock()
	defer b.hub.mu.Unlock()
	return slices.ContainsFunc(b.hub.commits, func(c manifest.Commit) bool {
		return slices.ContainsFunc(c.Changes, func(ch manifest.Committed) bool { return ch.New.HasContent() && ch.New.Blob() == ref })
	})
}

func (b *nodeMounts) Heard() time.Time {
	if b.deaf.Load() {
		return time.Time{}
	}
	return time.Now()
}

// name makes a node the steward of the next epoch.
func (b *mountLog) name(id cluster.NodeID) {
	b.change(func(*detectors) {
		b.chosen = id
		b.appoint(func(cluster.Mount) bool { return true })
	})
}

// appoint makes the chosen node the steward of its mount if the mount needs one. The
// caller holds the lock.
func (b *mountLog) appoint(needs func(cluster.Mount) bool) {
	for i, m := range b.w.shares.Mounts {
		if b.chosen != "" && strings.Contains(fmt.Sprint(m.Members), string(b.chosen)) && needs(m) {
			b.epochs++ // epochs belong to the tree, so none comes twice even if its mount changes
			b.w.shares.Mounts[i].Steward, b.w.shares.Mounts[i].Epoch = b.chosen, b.epochs
		}
	}
}

// sharedTree has two boxes on one root, and one with a root of its own.
type sharedTree struct {
	a, b, c    *box
	mountLog   *mountLog
	nodeMounts map[string]*nodeMounts
	writes     map[string]*atomic.Int64 // changes of the shared tree, by node
	faults     map[string]*errorfs.Switch
}

func newSharedTree(t *testing.T) *sharedTree {
	h := newHub()
	m := &sharedTree{a: newBox(t, h, "a"), b: newBox(t, h, "b"), c: newBox(t, h, "c"), mountLog: &mountLog{hub: h, w: newDetectors()}, nodeMounts: map[string]*nodeMounts{}, writes: map[string]*atomic.Int64{}, faults: map[string]*errorfs.Switch{}}
	m.b.root = m.a.root
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, c := range h.commits {
			for _, ch := range c.Changes {
				t.Logf("revision %d of %s from %v: %s %v → %v", c.Revision, c.ID.Node, c.Origin, ch.Path, ch.Old.Entry, ch.New)
			}
		}
	})
	for _, x := range []*box{m.a, m.b, m.c} {
		view, writes, faults := &nodeMounts{mountLog: m.mountLog}, &atomic.Int64{}, &errorfs.Switch{}
		m.nodeMounts[x.node.id], m.writes[x.node.id], m.faults[x.node.id] = view, writes, faults
		x.change = func(c *Config) {
			c.Mounts, c.Nudge = view, true
			c.OpenRoot = func() (vfs.FS, error) {
				r, err := vfs.OpenRoot(x.root, vfs.Options{Node: c.Self})
				if err != nil {
					return nil, err
				}
				return errorfs.Wrap(r, errorfs.Func(func(op, arg string) error {
					switch op {
					case "Exchange", "Place", "Replace", "TakeOut", "Mkdir", "Rmdir":
						writes.Add(1)
					}
					return faults.Op(op, arg)
				})), nil
			}
		}
		x.start()
	}
	m.a.until("the two have one directory", func() bool { return m.a.s.onMount() && m.b.s.onMount() })
	m.steward(m.a)
	return m
}

// steward makes a box the steward and waits until it has taken up the office.
func (m *sharedTree) steward(x *box) {
	m.mountLog.name(cluster.NodeID(x.node.id))
	x.until("it has taken up its work", x.s.scans)
}

func (m *sharedTree) commits() int {
	m.mountLog.hub.mu.Lock()
	defer m.mountLog.hub.mu.Unlock()
	return len(m.mountLog.hub.commits)
}

func (m *sharedTree) follow(rev int) {
	m.a.t.Helper()
	for _, x := range []*box{m.a, m.b, m.c} {
		x.until(fmt.Sprintf("%s has applied %d", x.node.id, rev), func() bool {
			at, err := x.s.Applied(context.Background())
			return err == nil && at >= manifest.Revision(rev)
		})
	}
}

// Both nodes see each write, and it becomes one revision. Changes of other nodes
// are written by one of the two.
func TestOneTreeOfTwoNodes(t *testing.T) {
	t.Parallel()
	m := newSharedTree(t)
	for i, x := range []*box{m.a, m.b} {
		x.write("f", fmt.Sprintf("by %d", i))
		m.c.until("the other node has it", func() bool { return m.c.read("f") == fmt.Sprintf("by %d", i) })
		m.follow(i + 1)
	}
	if n := m.commits(); n != 2 {
		t.Errorf("two writes are %d revisions", n)
	}
	if w := m.writes["a"].Load() + m.writes["b"].Load(); w != 0 {
		t.Errorf("an existing file was written again, %d times", w)
	}
	m.c.write("d/g", "from elsewhere")
	m.a.until("this node has it", func() bool { return m.a.read("d/g") == "from elsewhere" })
	m.follow(m.commits())
	if m.writes["a"].Load() != 2 || m.writes["b"].Load() != 0 {
		t.Errorf("a directory and a file from elsewhere: the steward has changed the tree %d times, the other node %d times", m.writes["a"].Load(), m.writes["b"].Load())
	}
	m.b.remove("d/g")
	m.c.until("it is gone elsewhere", func() bool { return m.c.tree()["d/g"] == "" })
	if conflicts, err := m.a.s.tree.Conflicts(); err != nil || len(conflicts) > 0 {
		t.Errorf("conflicts %v, %v", conflicts, err)
	}
}

// A steward that hears from no leader writes nothing, even before it knows that
// another steward was named. Nor does one that finds a newer epoch beside the
// tree.
func TestStewardStopsWhenItIsNotSure(t *testing.T) {
	t.Parallel()
	m := newSharedTree(t)
	m.nodeMounts["a"].deaf.Store(true)
	m.c.write("f", "one")
	m.steward(m.b)
	m.b.until("the next one writes", func() bool { return m.b.read("f") == "one" })
	if w := m.writes["a"].Load(); w != 0 {
		t.Errorf("a steward that was not sure has changed the tree %d times", w)
	}
	m.nodeMounts["a"].deaf.Store(false)
	m.follow(m.commits())

	// The note beside the tree has an epoch of which this node's log does not
	// know yet.
	at, _ := m.b.s.mounts.current()
	b, err := json.Marshal(stewardRecord{Mount: at.Mount, Epoch: at.Epoch + 1, Node: "a", Generation: 1})
	if err != nil {
		t.Fatal(err)
	}
	g, done, err := m.a.s.tree.Root().Borrow()
	if err != nil {
		t.Fatal(err)
	}
	defer done()
	if err := g.FS.WriteNote(stewardNote, b); err != nil {
		t.Fatal(err)
	}
	m.b.until("the look at it is not fresh any more", func() bool { return m.b.s.mayWrite() != nil })
	before := m.writes["b"].Load()
	m.c.write("g", "two")
	m.steward(m.a)
	m.a.until("the next one writes", func() bool { return m.a.read("g") == "two" })
	if w := m.writes["b"].Load(); w != before {
		t.Errorf("a steward that was superseded has changed the tree %d times", w-before)
	}
}

// Another question to the steward's root is running. That says nothing about its
// office, but a root that has been silent for long ends it.
func TestStewardWhoseRootIsBeingAsked(t *testing.T) {
	t.Parallel()
	m := newSharedTree(t)
	s := m.a.s
	m.a.until("a is the steward", func() bool { at, taken := s.mounts.current(); return at.Steward == "a" && taken == at.Epoch })
	// The mount detector also asks, at times of its own.
	m.a.until("no other question is running", func() bool { return s.noteCheck.pending.CompareAndSwap(0, s.clock()) })
	if !s.mounts.takeUp() {
		t.Error("it does not want to ask again")
	}
	if at, taken := s.mounts.current(); taken != at.Epoch {
		t.Error("the office was given up because of another question")
	}
	s.noteCheck.pending.Store(s.clock() - int64(2*hangTimeout))
	if s.mounts.takeUp() {
		t.Error("a root that is silent for long is taken for one that is being asked")
	}
	if _, taken := s.mounts.current(); taken != 0 {
		t.Error("the office is kept although the root does not answer")
	}
	s.noteCheck.pending.Store(0)
	m.a.until("it takes the office up again", func() bool { at, taken := s.mounts.current(); return taken == at.Epoch })
}
