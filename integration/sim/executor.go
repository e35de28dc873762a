package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// post passes an event to the loop and executes the effects that it returns.
func (n *node) post(ev loop.Event) {
	for _, e := range n.loop.Handle(n.w.now, ev) {
		n.checkPause(e)
		n.do(e)
	}
	n.watchWriter()
	n.watchEdits()
	n.endAwaited()
	if strayed := n.loop.InvalidTransition(); strayed != "" {
		n.w.fail("node %d: %s", n.index, strayed)
	}
	if wrong := n.loop.Miscounted(); wrong != "" {
		n.w.fail("node %d: %s", n.index, wrong)
	}
}

// do executes an effect after a random delay.
func (n *node) do(e loop.Effect) {
	w := n.w
	switch e := e.(type) {
	case loop.Look:
		for _, at := range e.Paths {
			n.later(5*time.Millisecond, func() { n.look(at) })
		}
	case loop.Propose:
		n.checkAppsProposedWhole(e)
		n.checkUnitsProposedWhole(e)
		n.check(e)
	case loop.Fetch:
		for _, ref := range e.Blobs {
			n.later(30*time.Millisecond, func() { n.fetch(ref.Digest) })
		}
	case loop.Apply:
		n.checkConnected(e.Steps)
		n.checkAppsPlacedWhole(e.Steps)
		n.later(5*time.Millisecond, func() { n.apply(e) })
	case loop.Record:
		n.persist(job{updates: e.Updates})
	case loop.Remember:
		w.trace("node %d notes %q: %+v", n.index, e.Path, e.Note)
		n.persist(job{note: &e})
	case loop.Follow:
		n.persist(job{followed: e.Revision, looked: true})
	case loop.Keep:
		// Like worktree.KeepAside, this lists no copy whose content a power cut has taken. The ledger still judges that loss.
		if lost := e.Aside.Lost; !lost.HasContent() || n.store.has(lost.Digest) {
			n.saveConflict(e.Path, lost)
		}
	case loop.Opened:
		w.trace("node %d: holds the edits from the time when its tree was read-only", n.index)
		n.persist(job{opened: true})
	case loop.Ruled: // the operators here do not wait for the answer
	case loop.Joined:
		n.persist(job{joined: true})
	case loop.Started: // only a request of `resync` ends with it
	case loop.AskGateway:
		n.askGateway()
	case loop.AskOtherTrees: // a node has one tree here
		n.later(5*time.Millisecond, func() { n.post(loop.OtherTrees{}) })
	case loop.Rescan:
		n.later(50*time.Millisecond, n.scan)
	case loop.Wake:
		if n.wake.IsZero() || e.At.Before(n.wake) || n.wake.Before(w.now) {
			n.wake = e.At
			w.after(max(e.At.Sub(w.now), 0), n.whileRunning(func() {
				n.wake = time.Time{}
				n.post(loop.Tick{})
			}))
		}
	default:
		w.fail("unknown effect %T", e)
	}
}

// fetch copies a blob from a member that has it.
func (n *node) fetch(d manifest.Digest) {
	if n.copyBlob(d) {
		n.post(loop.Fetched{Have: []manifest.Digest{d}})
	} else {
		n.post(loop.Fetched{Failed: []manifest.Digest{d}})
	}
}

func (n *node) copyBlob(d manifest.Digest) bool {
	if n.store.has(d) {
		return true
	}
	for _, m := range n.peers() {
		o := n.w.node(string(m.ID))
		if text, ok := o.store.blobs[d]; ok && n.w.connected(n, o) && (n.w.faultsEnded || !n.w.chance(0.05)) {
			n.store.put(text)
			return true
		}
	}
	return false
}

// scan tells the loop to look at each path that differs from its ancestor or is held.
func (n *node) scan() {
	if !n.hasRoot() {
		return
	}
	expected := n.loop.Expected()
	anc := expected.Ancestors
	var hints []manifest.Path
	for _, p := range n.disk.below("") {
		if a, ok := anc.Get(p); !ok || !n.disk.at[p].unchanged(a) {
			hints = append(hints, p)
		}
	}
	anc.All(func(p manifest.Path, _ loop.Ancestor) bool {
		if n.disk.at[p] == nil {
			hints = append(hints, p)
		}
		return true
	})
	hints = slices.DeleteFunc(hints, n.ignores)
	hints = append(hints, slices.SortedFunc(slices.Values(expected.Noted), manifest.Compare)...)
	n.later(30*time.Millisecond, func() {
		if !n.hasRoot() {
			return
		}
		if len(hints) > 0 {
			n.post(loop.Hinted{Paths: hints})
		}
		n.post(loop.Scanned{})
	})
}
