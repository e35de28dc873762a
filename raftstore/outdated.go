package raftstore

import "github.com/gatesync/gatesync/internal/base/await"

// Outdated returns a channel that receives the format of the log once, if this
// version does not know it. The node must then stop.
func (s *Store) Outdated() <-chan uint32 { return s.outdated }

func (s *Store) fellBehind(format uint32) {
	await.Offer(s.outdated, format) // one report is enough
}
