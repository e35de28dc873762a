package syncer

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/syncer/worktree"
)

const (
	stewardNote = "steward"
	// noteCheckInterval is how often a steward checks whether another one has written its
	// note beside the tree.
	noteCheckInterval = 2 * time.Second
	// SureFor is how long a steward goes on after it last knew of a leader. It is
	// shorter than the time after which the leader names another steward.
	SureFor = 2500 * time.Millisecond
	// noteCheckTTL is how long the last check of the steward's note counts.
	noteCheckTTL = 200 * time.Millisecond
	// hangTimeout is the time without an answer after which this node stops writing
	// to a root.
	hangTimeout = 3 * time.Second
)

// stewardRecord is the steward's note beside a shared tree. It names the node that
// writes there.
type stewardRecord struct {
	Mount string `json:"mount"`
	Epoch uint64 `json:"epoch"`
	Node  string `json:"node"`
	// Generation of the tree. Epochs of an older incarnation of the cluster are
	// over.
	Generation uint64 `json:"generation"`
}

// errAsking means that another call is asking the root right now, and may get an
// answer in a moment.
var errAsking = errors.New("a check of the root is already running")

// noteCheck is the state of a steward's checks of its note beside the tree. Safe for concurrent
// use.
type noteCheck struct {
	at      atomic.Int64 // time on Syncer.clock of the last check that found this node's epoch
	epoch   atomic.Uint64
	pending atomic.Int64 // start of the running check, 0: none
	failed  atomic.Bool  // the last check failed
}

// isSteward reports whether the log names this node as the steward.
func (p *mountDetector) isSteward() bool {
	at, _ := p.current()
	return at.Mount != "" && string(at.Steward) == p.s.cfg.Self
}

// takeUp writes this node's epoch beside the tree, or checks that it is still
// there. asking is true if another call was asking the root. That proves nothing,
// so the caller tries again soon.
func (p *mountDetector) takeUp() (asking bool) {
	at, taken := p.current()
	err := p.s.checkBeat(at, taken != at.Epoch)
	if errors.Is(err, errAsking) {
		return true
	}
	p.mu.Lock()
	was := p.takenEpoch
	if p.takenEpoch = at.Epoch; err != nil {
		p.takenEpoch = 0
	}
	changed := was != p.takenEpoch
	p.mu.Unlock()
	if changed {
		if err != nil {
			p.s.logger.Warn("cannot be the steward of the shared tree", "epoch", at.Epoch, "err", err)
		} else {
			p.s.logger.Info("this node is the steward of the shared tree now", "mount", at.Mount, "epoch", at.Epoch)
		}
		p.update()
	}
	return false
}

// checkBeat reads the note beside the tree, and writes it if this node begins an
// epoch. It returns an error if another epoch is newer or the root does not
// answer.
func (s *Syncer) checkBeat(at Location, begin bool) error {
	return s.question(func(root vfs.Shared) error { return s.checkNote(root, at, begin) })
}

// probe asks the root any question, to find out whether it answers.
func (s *Syncer) probe() error {
	return s.question(func(root vfs.Shared) error { _, err := readSteward(root); return err })
}

// question asks the root a question and notes whether it answers. Only one
// question runs at a time.
func (s *Syncer) question(ask func(vfs.Shared) error) (err error) {
	if !s.noteCheck.pending.CompareAndSwap(0, s.clock()) {
		since := s.noteCheck.pending.Load()
		silent := time.Duration(s.clock() - since)
		if since == 0 || silent < hangTimeout {
			return fmt.Errorf("%w: %w", worktree.ErrNotSteward, errAsking)
		}
		return fmt.Errorf("%w: the root has not answered for %s", worktree.ErrNotSteward, silent.Round(time.Second))
	}
	defer func() {
		s.noteCheck.failed.Store(err != nil && !errors.Is(err, worktree.ErrNotSteward))
		s.noteCheck.pending.Store(0)
	}()
	return s.withRoot(func(g *worktree.OpenedRoot) error { return ask(g.FS) })
}

// checkNote is checkBeat on a given root.
func (s *Syncer) checkNote(root vfs.Shared, at Location, begin bool) error {
	begun := s.clock()
	noted, err := readSteward(root)
	if err != nil {
		return err
	}
	mine := stewardRecord{Mount: at.Mount, Epoch: at.Epoch, Node: s.cfg.Self, Generation: s.cfg.Generation}
	if noted != mine {
		switch {
		case noted.Generation > mine.Generation, noted.Generation == mine.Generation && noted.Mount == at.Mount && noted.Epoch >= at.Epoch:
			return fmt.Errorf("%w: epoch %d of node %s is noted beside the tree, this node has epoch %d", worktree.ErrNotSteward, noted.Epoch, noted.Node, at.Epoch)
		case !begin && noted != stewardRecord{}: // a deployment may remove the note
			return fmt.Errorf("%w: the note beside the tree does not name this node any more", worktree.ErrNotSteward)
		}
		b, err := json.Marshal(mine)
		if err != nil {
			return err
		}
		if err := root.WriteNote(stewardNote, b); err != nil {
			return fmt.Errorf("write the epoch beside the tree: %w", err)
		}
	}
	s.noteCheck.epoch.Store(at.Epoch)
	s.noteCheck.at.Store(begun)
	return nil
}

func readSteward(root vfs.Shared) (n stewardRecord, err error) {
	b, err := root.ReadNote(stewardNote)
	if errors.Is(err, fs.ErrNotExist) {
		return n, nil
	}
	if err == nil && json.Unmarshal(b, &n) != nil {
		return stewardRecord{}, nil // damaged by a full disk or by hand, so it is written again
	}
	return n, err
}

// mayWrite returns nil if this node may change the tree now. It may if the tree is
// its own. On a shared mount it may if it is the steward, has heard from a leader
// a moment ago, and its epoch is noted beside the tree.
func (s *Syncer) mayWrite() error {
	if s.cfg.Mounts == nil {
		return nil
	}
	at, taken := s.mounts.current()
	switch {
	case at.Unknown:
		return fmt.Errorf("%w (%s)", worktree.ErrNotSteward, at.Why)
	case at.Mount == "":
		return nil
	case string(at.Steward) != s.cfg.Self || taken != at.Epoch || time.Since(s.cfg.Mounts.Heard()) > SureFor:
		return worktree.ErrNotSteward
	case s.noteCheck.epoch.Load() == at.Epoch && s.clock()-s.noteCheck.at.Load() < int64(noteCheckTTL):
		return nil
	}
	return s.checkBeat(at, false)
}

// Steady reports whether this node could be the steward of its tree's mount. For
// that, its root must be usable and must answer.
func (s *Syncer) Steady() bool {
	s.mounts.mu.Lock()
	refuses := s.mounts.refuses
	s.mounts.mu.Unlock()
	since := s.noteCheck.pending.Load()
	return !refuses && s.hasRoot() && !s.noteCheck.failed.Load() && (since == 0 || s.clock()-since < int64(hangTimeout))
}

// clock returns the time since the Syncer was opened, which no clock change
// affects. It is never 0.
func (s *Syncer) clock() int64 { return int64(time.Since(s.openedAt)) + 1 }
