package syncer

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/obsolete"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// fetch gets blobs from the other nodes and posts each one when it arrives. It
// requests large blobs separately.
func (s *Syncer) fetch(ctx context.Context, e loop.Fetch) {
	var small, big []manifest.BlobRef
	have := loop.Fetched{}
	for _, ref := range e.Blobs {
		switch {
		case s.cfg.Blobs.Has(ref.Digest):
			have.Have = append(have.Have, ref.Digest)
		case ref.Size >= worktree.BigFile:
			big = append(big, ref)
		default:
			small = append(small, ref)
		}
	}
	if len(have.Have) > 0 {
		s.inbox.post(have)
	}
	for _, refs := range [][]manifest.BlobRef{small, big} {
		if len(refs) > 0 {
			s.background.Go(func() { s.fetchAll(ctx, refs, e.Bases) })
		}
	}
}

// PeerBack reports that another node can be reached again. The loop then requests
// missing content at once.
func (s *Syncer) PeerBack() {
	if s.running.Load() {
		s.inbox.post(loop.PeerBack{})
	}
}

// fetchAll posts exactly one answer for each digest, whatever the carrier does.
func (s *Syncer) fetchAll(ctx context.Context, refs []manifest.BlobRef, bases manifest.Bases) {
	var mu sync.Mutex
	open := make(map[manifest.Digest]struct{}, len(refs))
	for _, ref := range refs {
		open[ref.Digest] = struct{}{}
	}
	view := obsolete.Of(func() (manifest.View, bool) { return s.cfg.Log.View(s.cfg.Tree) })
	err := s.fetches.Wrap(s.cfg.Carrier.Fetch, view)(ctx, refs, bases, func(d manifest.Digest, err error) {
		mu.Lock()
		_, wanted := open[d]
		delete(open, d)
		mu.Unlock()
		if !wanted || ctx.Err() != nil {
			return
		}
		if err != nil {
			s.logger.Debug("cannot fetch content", "digest", d.Short(), "err", err)
			s.inbox.post(loop.Fetched{Failed: []manifest.Digest{d}, Why: err.Error()})
			return
		}
		s.inbox.post(loop.Fetched{Have: []manifest.Digest{d}})
	})
	if ctx.Err() != nil {
		return
	}
	mu.Lock()
	defer mu.Unlock()
	if len(open) == 0 {
		return
	}
	s.logger.Warn("content could not be fetched and will be requested again", "blobs", len(open), "err", err)
	failed := loop.Fetched{Failed: slices.Collect(maps.Keys(open))}
	if err != nil {
		failed.Why = err.Error()
	}
	clear(open) // a late answer of the carrier must not be posted as well
	s.inbox.post(failed)
}
