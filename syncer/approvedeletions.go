package syncer

import (
	"context"
	"sync"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// ApproveDeletions approves the held deletions of exactly these paths, and returns how many of them
// still waited for a decision. The revisions that delete them get the reason as their message,
// until ForgetReasons is called.
func (s *Syncer) ApproveDeletions(ctx context.Context, paths []manifest.Path, reason string) (int, error) {
	s.reasons.add(paths, reason)
	return s.postRuling(ctx, loop.Ruling{Verb: loop.Approve, Paths: paths, OnlyDeletions: true})
}

// ForgetReasons drops the reasons that ApproveDeletions was given.
func (s *Syncer) ForgetReasons() { s.reasons.clear() }

// deletionReasons says why deletions were approved. Safe for concurrent use.
type deletionReasons struct {
	mu     sync.Mutex
	byPath map[manifest.Path]string
}

func (r *deletionReasons) add(paths []manifest.Path, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byPath == nil {
		r.byPath = make(map[manifest.Path]string, len(paths))
	}
	for _, p := range paths {
		r.byPath[p] = reason
	}
}

func (r *deletionReasons) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byPath = nil
}

// of returns the reason of the first deletion that has one, or "".
func (r *deletionReasons) of(changes []manifest.Change) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range changes {
		if reason := r.byPath[c.Path]; reason != "" && c.New.Absent() {
			return reason
		}
	}
	return ""
}
