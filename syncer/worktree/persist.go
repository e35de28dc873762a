package worktree

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

const (
	// fewSyncs is the largest number of files and directories that are flushed
	// one by one. For more of them one syncfs is cheaper.
	fewSyncs = 8
	// BigFile is the size from which on a file is handled in the slow lanes, so
	// that small files do not wait for it.
	BigFile = 4 << 20
	// persistRetryInterval is the pause after a failed transaction (a full disk).
	persistRetryInterval = time.Second
)

// persister writes jobs to the record file in the order in which they came, many
// in one transaction. It first flushes files where a job asks for that. A large
// file is flushed beside the queue. Its update is saved after that, unless a
// newer job about the path was added meanwhile.
type persister struct {
	records *records
	root    *rootKeeper
	logger  *slog.Logger

	mu          sync.Mutex
	queue       []Job
	unsaved     []loop.Remember          // the notes of the queued jobs and of those that are being written, oldest first
	lateFlushes map[manifest.Path]uint64 // large files that are being flushed, each with its ticket
	tickets     uint64
	followed    manifest.Revision // kept back until late is empty
	failing     string            // why the last transaction failed

	ready   await.Signal
	damaged chan error // gets the reason when the records turn out to be damaged
	slow    sync.WaitGroup
}

func newPersister(rec *records, root *rootKeeper, logger *slog.Logger) *persister {
	return &persister{records: rec, root: root, logger: logger, lateFlushes: map[manifest.Path]uint64{},
		ready: await.NewSignal(), damaged: make(chan error, 1)}
}

// add hands over a job. It never blocks.
func (p *persister) add(j Job) {
	p.mu.Lock()
	for _, u := range j.Updates {
		delete(p.lateFlushes, u.Path)
	}
	p.queue = append(p.queue, j)
	p.unsaved = append(p.unsaved, j.Notes...)
	p.mu.Unlock()
	p.ready.Send()
}

// addAndWait queues a job, and waits until it is on disk or ctx ends.
func (p *persister) addAndWait(ctx context.Context, j Job) error {
	persisted := make(chan error, 1)
	j.done = func(err error) { persisted <- err }
	p.add(j)
	select {
	case err := <-persisted:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// unsavedNotes returns the notes that the records may still lack, oldest first.
func (p *persister) unsavedNotes() []loop.Remember {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.unsaved)
}

// run saves jobs until ctx ends, and then the ones that were added before.
func (p *persister) run(ctx context.Context) {
	defer p.slow.Wait()
	for {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			p.round(ctx)
			return
		case <-p.ready:
			pulse.Busy(ctx, pulse.Long)
			p.round(ctx)
		}
	}
}

// round saves everything that is queued now.
func (p *persister) round(ctx context.Context) {
	p.mu.Lock()
	jobs, notes := p.queue, len(p.unsaved)
	p.queue = nil
	p.mu.Unlock()
	if len(jobs) == 0 {
		return
	}
	p.flushTree(jobs)
	p.flush(ctx, jobs)
	p.holdFollowed(jobs)
	err := p.commit(ctx, jobs)
	p.mu.Lock()
	p.unsaved = slices.Clone(p.unsaved[notes:])
	p.mu.Unlock()
	for _, j := range jobs {
		if j.done != nil {
			j.done(err)
		}
	}
}

// holdFollowed keeps back the statement "everything up to this revision is
// recorded" while the update of a large file is pending.
func (p *persister) holdFollowed(jobs []Job) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.lateFlushes) == 0 {
		return
	}
	for i := range jobs {
		p.followed = max(p.followed, jobs[i].Followed)
		jobs[i].Followed = 0
	}
}

// commit writes the jobs in one transaction. It retries until that works or ctx
// ends. Lost jobs cost work at the next start, and never an edit.
func (p *persister) commit(ctx context.Context, jobs []Job) error {
	for {
		err := p.records.db.Update(func(tx *sealed.Tx) error {
			for _, j := range jobs {
				j.boot = p.records.boot
				if err := j.write(tx); err != nil {
					return err
				}
			}
			return nil
		})
		p.mu.Lock()
		said := p.failing
		p.failing = ""
		if err != nil {
			p.failing = err.Error()
		}
		p.mu.Unlock()
		if err == nil {
			return nil
		}
		if errors.Is(err, sealed.ErrDamaged) {
			await.Offer(p.damaged, err)
			return err
		}
		if said != err.Error() {
			p.logger.Error("cannot write the tree's records; trying again", "file", p.records.file, "err", err)
		}
		if await.For(ctx, persistRetryInterval) != nil {
			return err
		}
	}
}

// flushTree flushes the whole tree before the time ends in which unknown files and edits are
// held. Otherwise a power cut could bring back one that was removed, and it would be proposed.
func (p *persister) flushTree(jobs []Job) {
	if !slices.ContainsFunc(jobs, func(j Job) bool { return j.Joined || j.Opened }) {
		return
	}
	if err := p.root.use(syncTree); err != nil {
		p.logger.Warn("cannot flush the tree, so a power cut may bring back files that were removed from it", "err", err)
	}
}

// flush makes durable what the jobs' updates describe. It drops an update whose
// flush fails. The next start finds its path again.
func (p *persister) flush(ctx context.Context, jobs []Job) {
	files, dirs := map[manifest.Path]error{}, map[manifest.Path]error{}
	for i := range jobs {
		jobs[i].Updates = slices.DeleteFunc(slices.Clone(jobs[i].Updates), func(u loop.Update) bool {
			switch {
			case !u.Flush:
				return false
			case u.Ancestor != nil && u.Ancestor.Entry.HasContent() && u.Ancestor.Entry.Size >= BigFile:
				p.flushLate(ctx, u, jobs[i].Marker)
				return true
			case u.Ancestor != nil && u.Ancestor.Entry.HasContent():
				files[u.Path] = nil
			}
			dirs[u.Path.Dir()] = nil
			return false
		})
	}
	if len(files)+len(dirs) == 0 {
		return
	}
	err := p.root.use(func(root vfs.FS) error { return syncPaths(root, files, dirs) })
	for i := range jobs {
		jobs[i].Updates = slices.DeleteFunc(jobs[i].Updates, func(u loop.Update) bool {
			if !u.Flush {
				return false
			}
			failed := errors.Join(err, files[u.Path], dirs[u.Path.Dir()])
			if failed != nil {
				p.logger.Warn("cannot flush a file, so the next start compares it again", "path", u.Path, "err", failed)
			}
			return failed != nil
		})
	}
}

// flushLate flushes a large file beside the queue.
func (p *persister) flushLate(ctx context.Context, u loop.Update, marker string) {
	p.mu.Lock()
	p.tickets++
	ticket := p.tickets
	p.lateFlushes[u.Path] = ticket
	p.mu.Unlock()
	p.slow.Go(func() {
		err := p.root.use(func(root vfs.FS) error {
			files, dirs := map[manifest.Path]error{u.Path: nil}, map[manifest.Path]error{u.Path.Dir(): nil}
			return errors.Join(syncPaths(root, files, dirs), files[u.Path], dirs[u.Path.Dir()])
		})
		if err != nil {
			p.logger.Warn("cannot flush a file, so the next start compares it again", "path", u.Path, "err", err)
		}
		u.Flush = false
		p.mu.Lock()
		switch {
		case p.lateFlushes[u.Path] != ticket: // a newer job about the path came meanwhile
		case err == nil && ctx.Err() == nil:
			delete(p.lateFlushes, u.Path)
			p.queue = append(p.queue, Job{Marker: marker, Updates: []loop.Update{u}})
		default:
			delete(p.lateFlushes, u.Path)
			p.followed = 0
		}
		if len(p.lateFlushes) == 0 && p.followed > 0 {
			p.queue = append(p.queue, Job{Marker: marker, Followed: p.followed})
			p.followed = 0
		}
		p.mu.Unlock()
		p.ready.Send()
	})
}

// trouble returns why records cannot be written, "" if they can.
func (p *persister) trouble() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failing
}
