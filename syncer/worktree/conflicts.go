package worktree

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"sort"
	"time"

	"github.com/zeebo/blake3"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Conflict is content that was in the tree and lost against a committed revision.
// It is kept in the blob store, never in the tree, until an operator restores or
// drops it.
type Conflict struct {
	ID     string
	Path   manifest.Path
	Lost   manifest.Entry
	Winner manifest.Revision // revision that is in the tree instead
	Time   int64             // Unix nanoseconds
	Why    repair.CopyReason
}

// ErrNoConflict means that no conflict has this id.
var ErrNoConflict = errors.New("no such saved copy; `gatesync conflicts` lists them")

// newConflict derives the id of a conflict from its content, so that recording it
// again after a crash does not make a second one.
func newConflict(p manifest.Path, lost manifest.Entry, winner manifest.Revision, why repair.CopyReason, now time.Time) Conflict {
	h := blake3.New()
	fmt.Fprintf(h, "%q %d %s %q %d", string(p), lost.Kind, lost.Digest, lost.LinkTarget(), winner)
	return Conflict{
		ID: "x-" + hex.EncodeToString(h.Sum(nil)[:5]), Path: p, Lost: lost, Winner: winner, Time: now.UnixNano(), Why: why,
	}
}

// inHistory reports whether content that leaves the tree needs no conflict, because a revision has it at that path.
func (t *Tree) inHistory(p manifest.Path, lost manifest.Entry) bool {
	return t.cfg.InHistory != nil && t.cfg.InHistory(p, lost)
}

// Conflicts lists the saved conflicts, oldest first.
func (t *Tree) Conflicts() ([]Conflict, error) {
	var out []Conflict
	err := t.records.each(bucketConflicts, func(k, v []byte) error {
		c, err := decodeConflict(string(k), v)
		out = append(out, c)
		return err
	})
	sort.Slice(out, func(i, j int) bool { return out[i].Time < out[j].Time })
	return out, err
}

// CountConflicts returns how many there are, without reading them.
func (t *Tree) CountConflicts() (n int, err error) {
	return view(t.records, func(tx *sealed.Tx) (int, error) { return tx.Bucket(bucketConflicts).Len(), nil })
}

// Conflict returns one conflict, or ErrNoConflict.
func (t *Tree) Conflict(id string) (c Conflict, err error) {
	c, err = view(t.records, func(tx *sealed.Tx) (Conflict, error) { return readConflict(tx, id) })
	if err == nil && c.ID == "" {
		return c, fmt.Errorf("%q: %w", id, ErrNoConflict)
	}
	return c, err
}

func readConflict(tx *sealed.Tx, id string) (Conflict, error) {
	return readRecord(tx.Bucket(bucketConflicts), id, func(b []byte) (Conflict, error) { return decodeConflict(id, b) })
}

// ConflictContent opens the content of a conflict.
func (t *Tree) ConflictContent(id string) (io.ReadCloser, error) {
	c, err := t.Conflict(id)
	if err != nil {
		return nil, err
	}
	if !c.Lost.HasContent() {
		return nil, fmt.Errorf("saved copy %q is a %s, which has no content", id, c.Lost)
	}
	return t.cfg.Blobs.Open(c.Lost.Digest)
}

// DropConflict forgets a conflict. The next collection removes its content.
func (t *Tree) DropConflict(id string) error {
	if _, err := t.Conflict(id); err != nil {
		return err
	}
	return t.records.db.Update(Job{droppedConflicts: []string{id}}.write)
}

// WhyUnusable says why RestoreConflicts cannot bring a copy to all nodes, or returns "". It does not touch the disk.
// committed may be nil.
func (t *Tree) WhyUnusable(c Conflict, committed *manifest.Manifest) string {
	switch lost, _ := t.Root().State(); {
	case t.cfg.Edits != manifest.EditsOffered:
		return "the tree takes no edits on that node (write: never)"
	case c.Lost.HasContent() && c.Lost.Size > 0 && !t.cfg.Blobs.Has(c.Lost.Digest):
		return "that node lacks its content"
	case lost != "":
		return "the tree's directory cannot be used on that node"
	case committed != nil && liesBelowFile(c.Path, committed):
		return "the cluster has a file in the place of its directory"
	case committed != nil && committed.HasChildren(c.Path):
		return "the cluster has a directory with files at its path"
	}
	return ""
}

func liesBelowFile(p manifest.Path, committed *manifest.Manifest) bool {
	for dir := p.Dir(); dir != ""; dir = dir.Dir() {
		if committed.Entry(dir).IsLeaf() {
			return true
		}
	}
	return false
}

// writerTimeout is how long a saved copy waits for a program that writes at its path.
const writerTimeout = 10 * time.Second

// settledLook looks at a path until no program writes there.
func (t *Tree) settledLook(ctx context.Context, root vfs.FS, p manifest.Path) (loop.Observation, error) {
	giveUpAt := time.Now().Add(writerTimeout)
	for {
		obs, _ := t.Look(ctx, root, loop.LookAt{Path: p}, true, t.cfg.Blobs)
		switch obs.Result {
		case loop.Seen, loop.Gone:
			return obs, nil
		case loop.Busy:
		default:
			return obs, fmt.Errorf("%q: %s", p, obs.Why)
		}
		if time.Now().After(giveUpAt) {
			return obs, fmt.Errorf("%q: %s", p, obs.Why)
		}
		if await.For(ctx, minQuarantineDelay) != nil {
			return obs, fmt.Errorf("%q: %s: %w", p, obs.Why, ctx.Err())
		}
	}
}

// KeepAside records content that is saved as a conflict without a step. It returns the zero Conflict
// if the history has that content.
func (t *Tree) KeepAside(e loop.Keep) (Conflict, error) {
	if t.inHistory(e.Path, e.Aside.Lost) {
		return Conflict{}, nil
	}
	if lost := e.Aside.Lost; lost.HasContent() && !t.cfg.Blobs.Has(lost.Digest) {
		return Conflict{}, errors.New("its content was never stored")
	}
	c := newConflict(e.Path, e.Aside.Lost, e.Aside.Winner, e.Aside.Why, t.cfg.Now())
	if err := t.cfg.Blobs.Flush(); err != nil {
		return c, err
	}
	return c, t.records.db.Update(Job{conflicts: []Conflict{c}}.write)
}

// Live calls fn for all content that the records of this tree refer to:
// conflicts, held and waiting content, and the content of the ancestor. The collection of
// blobs must keep it.
func (t *Tree) Live(fn func(p manifest.Path, e manifest.Entry, why string)) error {
	conflicts, err := t.Conflicts()
	if err != nil {
		return err
	}
	keep := func(p manifest.Path, e manifest.Entry, why string) {
		if e.HasContent() {
			fn(p, e, why)
		}
	}
	for _, c := range conflicts {
		keep(c.Path, c.Lost, "saved copy "+c.ID)
	}
	waiting := func(p manifest.Path, n loop.Note) { keep(p, n.Entry, "waits for its commit") }
	held := func(p manifest.Path, n loop.Note) { keep(p, n.Entry, "held by "+string(n.Guard)) }
	agreed := func(p manifest.Path, a loop.Ancestor) { keep(p, a.Entry, "on this node's disk") }
	return t.records.db.View(func(tx *sealed.Tx) error {
		return errors.Join(
			eachByPath(tx.Bucket(bucketMeta), metaWaiting, decodeNote, waiting),
			eachByPath(tx.Bucket(bucketNotes), "", decodeNote, held),
			eachByPath(tx.Bucket(bucketAncestor), "", decodeAncestor, agreed),
		)
	})
}

// Capture reads a file of the tree into the blob store, because the tree may
// still have content that the store has lost.
func (t *Tree) Capture(ctx context.Context, p manifest.Path) error {
	obs, err := t.lookAndStore(ctx, p)
	if err == nil && obs.Result != loop.Seen {
		return fmt.Errorf("%q: %s", p, obs.Why)
	}
	return err
}

// lookAndStore looks at a path, and reads a file there into the blob store.
func (t *Tree) lookAndStore(ctx context.Context, p manifest.Path) (obs loop.Observation, err error) {
	err = t.root.use(func(root vfs.FS) error {
		obs, _ = t.Look(ctx, root, loop.LookAt{Path: p}, true, t.cfg.Blobs)
		return nil
	})
	return obs, err
}
