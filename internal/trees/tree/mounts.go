package tree

import (
	"context"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/loop"
)

// treeMounts gives a syncer the part of the log that concerns the mounts of its tree.
type treeMounts struct {
	*raftstore.Store
	tree string

	mu        sync.Mutex
	formers   *contentHistory              // empty before the first question
	strangers map[cluster.NodeID]time.Time // since when a node is known to be no member
}

func (t *treeMounts) Shares() cluster.Shares { return t.Store.Shares(t.tree) }

const (
	// strangerTimeout is how long a node with files beside the tree must be no member to count as
	// forgotten. This node may not have read yet that it has joined.
	strangerTimeout = time.Minute
	maxStrangers    = 1024
)

// Removed reports whether a node was removed, has left, or was forgotten.
func (t *treeMounts) Removed(id cluster.NodeID) bool {
	if t.Store.Removed(id) {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, member := t.Member(id); member || !t.CaughtUp() || t.Format() < machine.UnattendedFormat {
		delete(t.strangers, id)
		return false
	}
	since, known := t.strangers[id]
	if !known {
		if t.strangers == nil || len(t.strangers) >= maxStrangers {
			t.strangers = map[cluster.NodeID]time.Time{}
		}
		t.strangers[id] = time.Now()
	}
	return known && time.Since(since) >= strangerTimeout
}

// Say proposes this node's view of its mount.
func (t *treeMounts) Say(ctx context.Context, g cluster.MountReport) error {
	out, err := t.Do(ctx, &pb.Command{Do: &pb.Command_PutSighting{PutSighting: machine.FromSighting(t.tree, g)}})
	if err != nil {
		return err
	}
	return machine.OutcomeErr(out)
}

// Former reports whether a path has held some content, as far back as the history goes.
// A new steward asks that. The history is read only once, because an
// rsync on the file server causes a question for each file.
func (t *treeMounts) Former(p manifest.Path, e manifest.Entry) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.history().has(p, e)
}

// versionGuard judges an entry that came with another version of the gateway, in an upgrade that began after a revision.
// It returns "" for an outdated copy of the cluster's file.
func (t *treeMounts) versionGuard(p manifest.Path, e manifest.Entry, begun manifest.Revision) loop.Guard {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch h := t.history(); {
	case h.has(p, e) && !h.upgraded[h.key(p, e)]:
		return ""
	case e.IsLeaf() && h.edited[h.key(p, manifest.Entry{})] > begun:
		return loop.GuardVersionChanged
	}
	return loop.GuardVersion
}

// InHistory reports whether a revision that the log still keeps has some content at a path.
func (t *treeMounts) InHistory(p manifest.Path, e manifest.Entry) bool { return t.Former(p, e) }

// keptCommits returns all revisions of the tree that the log still has.
func (t *treeMounts) keptCommits() []manifest.Commit {
	commits, _ := t.Since(t.tree, max(t.Oldest(), 1)-1)
	return commits
}

// history reads the revisions that are new since the last call. The caller holds mu.
func (t *treeMounts) history() *contentHistory {
	now := t.Revision()
	commits, _ := t.Since(t.tree, max(t.formers.upTo, t.Oldest()-1))
	t.formers.add(commits, now)
	t.formers.trim(t.Oldest())
	return t.formers
}

// Stands reports whether the log refers to a blob. It reads the whole log, because this is
// rarely asked.
func (t *treeMounts) Stands(ref manifest.BlobRef) (stands bool) {
	content.EachContent(t.Store, func(r manifest.BlobRef, _ manifest.Revision) { stands = stands || r == ref })
	return stands
}
