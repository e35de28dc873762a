package syncer

import (
	"context"

	"github.com/gatesync/gatesync/syncer/loop"
)

// Outlook returns which files the disk has now, and how the tree is getting on.
func (s *Syncer) Outlook(ctx context.Context) (loop.Outlook, error) {
	return ask(ctx, s, (*loop.Loop).Outlook)
}

// Mark returns a number that Outlook.Settled reaches when the tree's present work has ended.
func (s *Syncer) Mark(ctx context.Context) (uint32, error) { return ask(ctx, s, (*loop.Loop).Mark) }
