package sim

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// job is something that the executor has to save.
type job struct {
	updates  []loop.Update
	note     *loop.Remember
	followed manifest.Revision
	begun    *manifest.Revision
	looked   bool
	steps    bool // the updates are those of an Apply
	joined   bool
	opened   bool
	done     func()
}

// persist queues a job. All queued jobs are saved together and in order. A crash before that
// loses them.
func (n *node) persist(j job) {
	n.jobs = append(n.jobs, j)
	if len(n.jobs) == 1 {
		n.later(3*time.Millisecond, n.drain)
	}
}

// begin saves the revision with which a joiner was first compared. Only then does it call
// then, which proposes a change or changes the tree.
func (n *node) begin(from *manifest.Revision, then func()) {
	if from == nil || n.saved.begun || n.saved.joined {
		then()
		return
	}
	n.persist(job{begun: from, done: then})
}

// drain saves the queued jobs. Before that it flushes the files in the updates, and it skips
// an update whose flush fails.
func (n *node) drain() {
	if n.maybeCrash() {
		return
	}
	jobs := n.jobs
	n.jobs = nil
	for _, j := range jobs {
		if (j.joined || j.opened) && n.hasRoot() {
			n.disk.flushAll()
		}
		for _, u := range j.updates {
			if u.Flush && !n.hasRoot() {
				continue
			}
			if u.Flush {
				n.disk.flush()
				if i := n.disk.at[u.Path]; i != nil {
					i.sync()
				}
			}
			n.saved.update(u)
			if u.Ancestor != nil {
				delete(n.rules.unrestored, u.Path)
			}
		}
		if j.steps {
			n.recordSteps(j.updates)
		}
		switch {
		case j.note == nil:
		case j.note.Note == nil:
			delete(n.saved.notes, j.note.Path)
		default:
			n.saved.notes[j.note.Path] = *j.note.Note
		}
		n.saved.followed = max(n.saved.followed, j.followed)
		if j.begun != nil && !n.saved.joined {
			n.saved.begun, n.saved.followed = true, max(n.saved.followed, *j.begun)
		}
		n.boot = n.boot || j.looked
		n.saved.joined = n.saved.joined || j.joined
		n.saved.closed = n.saved.closed && !j.opened
	}
	for _, j := range jobs {
		if j.done != nil {
			j.done()
		}
	}
}

// rewritten returns the saved times of writes that belong to the present ancestors.
func (s *savedState) rewritten() map[manifest.Path]int64 {
	times := map[manifest.Path]int64{}
	for p, u := range s.rewrites {
		if a, agreed := s.ancestors[p]; agreed && a.Stamp.CTime == u.Ancestor.Stamp.CTime {
			times[p] = u.Rewritten
		}
	}
	return times
}

func (s *savedState) update(u loop.Update) {
	if s.rewrites == nil {
		s.rewrites = map[manifest.Path]loop.Update{}
	}
	if delete(s.rewrites, u.Path); u.Ancestor != nil && u.Rewritten != 0 {
		s.rewrites[u.Path] = u
	}
	if u.Ancestor == nil {
		delete(s.ancestors, u.Path)
	} else {
		s.ancestors[u.Path] = *u.Ancestor
	}
}
