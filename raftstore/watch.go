package raftstore

import (
	"sync"

	"github.com/gatesync/gatesync/internal/base/await"
)

// watchers wakes all goroutines that wait for changes. Each has a channel with
// one slot, so that several changes may wake it once.
type watchers struct {
	mu  sync.Mutex
	all map[await.Signal]bool // true: also for changes of files
}

// Watch returns a channel that becomes readable after each applied entry,
// restored snapshot and change of leader; several may be told as one. stop ends
// it; the channel is never closed.
func (s *Store) Watch() (ch <-chan struct{}, stop func()) { return s.watchers.add(true) }

// WithoutFiles is a Store for callers that manage the cluster and do not need its files.
type WithoutFiles struct{ *Store }

// Watch is the Store's, but no changeset makes the channel readable.
func (s WithoutFiles) Watch() (ch <-chan struct{}, stop func()) { return s.watchers.add(false) }

func (w *watchers) add(files bool) (<-chan struct{}, func()) {
	ch := await.NewSignal()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all == nil {
		w.all = make(map[await.Signal]bool)
	}
	w.all[ch] = files
	return ch, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.all, ch)
	}
}

func (w *watchers) notify() { w.notifyOf(false) }

func (w *watchers) notifyOf(changeset bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for ch, files := range w.all {
		if files || !changeset {
			ch.Send()
		}
	}
}
