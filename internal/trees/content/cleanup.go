package content

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// cleanupInterval is how often history is trimmed and content collected.
const cleanupInterval = time.Hour

// minKeptRevisions is how many revisions are always kept. The age of a revision comes from a
// clock, which may be wrong by decades.
const minKeptRevisions = 100

// historyLog has the methods of the log that a Cleanup uses.
type historyLog interface {
	Members() []cluster.Member
	Leader() (cluster.NodeID, bool)
	Do(ctx context.Context, cmd *pb.Command) (*pb.Outcome, error)
	Revision() manifest.Revision
	CaughtUp() bool
	Quorum() bool
	contentLog
}

// Cleanup removes old history and unused content. The leader trims the history as the
// settings say. Every node removes content that nothing refers to.
type Cleanup struct {
	Self   cluster.NodeID
	Log    historyLog
	Keep   func() config.History // as the settings say now
	Blobs  *Store
	Trees  *trees.Set
	Now    func() time.Time // what most members' clocks say, see peers.clock
	Logger *slog.Logger
}

// Run cleans up each hour, and makes room whenever the disk is short of space, until ctx ends.
func (j *Cleanup) Run(ctx context.Context) error {
	tick := time.NewTicker(cleanupInterval)
	defer tick.Stop()
	room := j.makeRoomSoon(ctx) // the disk may have filled while the node did not run
	for {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-j.Blobs.Low():
			room = cmp.Or(j.makeRoomSoon(ctx), room)
			continue
		case <-room:
			room = j.makeRoomSoon(ctx)
			continue
		case <-tick.C:
		}
		pulse.Busy(ctx, pulse.Long)
		j.RunOnce(ctx)
	}
}

// RunOnce does what Run does each hour, and logs what fails. It may be called while Run works.
func (j *Cleanup) RunOnce(ctx context.Context) {
	j.Blobs.cleaning.Lock()
	defer j.Blobs.cleaning.Unlock()

	if err := j.trim(ctx); err != nil && ctx.Err() == nil {
		j.Logger.Warn("cannot trim the history now", "err", err)
	}
	if j.Blobs.knowsRecent() {
		if err := j.collect(ctx); err != nil && ctx.Err() == nil {
			j.Logger.Warn("cannot collect content now", "err", err)
		}
	}
	j.Blobs.age()
	if err := j.forgetDropped(); err != nil {
		j.Logger.Warn("cannot store which old versions were dropped", "err", err)
	}
}

// makeRoomSoon makes room, and plans when to try again.
func (j *Cleanup) makeRoomSoon(ctx context.Context) (again <-chan time.Time) {
	j.Blobs.cleaning.Lock()
	defer j.Blobs.cleaning.Unlock()

	start := time.Now()
	more, err := j.makeRoom(ctx)
	if err != nil && ctx.Err() == nil {
		j.Logger.Warn("cannot make room now", "err", err)
	}
	if more {
		again = time.After(max(evictionInterval, roomShare*time.Since(start)))
	}
	return again
}

// forgetDropped forgets dropped versions that are not in the history any more.
func (j *Cleanup) forgetDropped() error {
	if n, _ := j.Blobs.Dropped.Count(); n == 0 || !j.Log.CaughtUp() {
		return nil
	}
	past, err := j.past()
	if err != nil || !j.Blobs.Dropped.keepOnly(past) {
		return err
	}
	return j.Blobs.Dropped.save()
}

// trim proposes to forget revisions that are older than the settings allow. Only the leader
// proposes that.
func (j *Cleanup) trim(ctx context.Context) error {
	if leader, ok := j.Log.Leader(); !ok || leader != j.Self {
		return nil
	}
	var times []manifest.Commit
	for c := range allCommits(j.Log) {
		times = append(times, manifest.Commit{Revision: c.Revision, Time: c.Time}) // the changes can be millions
	}
	below := trimBelow(times, j.Log.Revision(), j.Keep(), j.Now())
	if below == 0 {
		return nil
	}
	trim := &pb.TrimHistory{Below: uint64(below)}
	if err := machine.Commit(ctx, j.Log, time.Minute, &pb.Command{Do: &pb.Command_TrimHistory{TrimHistory: trim}}); err != nil {
		return err
	}
	j.Logger.Info("trimmed the history", "below", below)
	return nil
}

// trimBelow returns the revision below which the history is forgotten, or 0 for none.
// commits has the newest first.
//
// The age of a revision comes from the clock of its author. So a single old revision among
// newer ones does not shorten the history. Only revisions before the first old ones in a
// row are forgotten. The newest revisions are kept even if all clocks are wrong.
func trimBelow(commits []manifest.Commit, newest manifest.Revision, keep config.History, now time.Time) manifest.Revision {
	oldest := now.Add(-keep.Keep.Std()).UnixNano()
	var below manifest.Revision
	for _, c := range slices.Backward(commits) {
		tooMany := uint64(newest-c.Revision) >= keep.Revisions
		tooOld := keep.Keep > 0 && c.Time < oldest && newest-c.Revision >= minKeptRevisions
		if !tooMany && !tooOld {
			break
		}
		below = c.Revision + 1
	}
	return below
}

// collect removes content that nothing refers to. It works only on a node that knows what is
// committed and has all trees open.
func (j *Cleanup) collect(ctx context.Context) error {
	if !j.Log.CaughtUp() || !j.Trees.Complete() {
		return nil
	}
	live := map[manifest.Digest]struct{}{}
	if err := j.eachUsedBlob(func(ref manifest.BlobRef, _ referrer) { live[ref.Digest] = struct{}{} }); err != nil {
		return err
	}
	done, err := j.Blobs.Collect(ctx, func(d manifest.Digest) bool {
		_, ok := live[d]
		return ok || !j.Blobs.Dropped.Has(d) && j.Blobs.recent(d)
	})
	if err != nil {
		return fmt.Errorf("collect content: %w", err)
	}
	j.Logger.Info("collected content", "result", fmt.Sprintf("%+v", done))
	return nil
}

// eachUsedBlob calls fn for each blob that is in use, with the entry that refers to it. That covers
// all needed content, and the history without dropped versions.
func (j *Cleanup) eachUsedBlob(fn func(ref manifest.BlobRef, at referrer)) error {
	if err := j.needed(fn); err != nil {
		return err
	}
	eachChange(allCommits(j.Log), func(ref manifest.BlobRef, at referrer) {
		if !j.Blobs.Dropped.Has(ref.Digest) {
			fn(ref, at)
		}
	})
	return nil
}

// needed calls fn for the content of the trees' ancestors, conflicts and notes, and of the
// committed entries. The trees come first. So content that moves from a tree's records into
// the log meanwhile is found in at least one of them.
func (j *Cleanup) needed(fn func(ref manifest.BlobRef, at referrer)) error {
	for _, t := range j.Trees.All() {
		err := t.Syncer.Worktree().Live(func(p manifest.Path, e manifest.Entry, why string) {
			tellEntry(e, referrer{tree: t.Config.Name, path: p, keptAs: why}, fn)
		})
		if err != nil {
			return fmt.Errorf("tree %s: %w", t.Config.Name, err)
		}
	}
	eachCurrent(j.Log, fn)
	return nil
}
