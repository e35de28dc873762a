package release

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/syncer/loop"
)

// plainSyncer serves a Syncer that has only the methods of that interface. It takes each released
// revision for a change of the files.
type plainSyncer struct {
	gate   *Gate
	syncer Syncer
}

func (d plainSyncer) Outlook(ctx context.Context) (loop.Outlook, error) {
	view, _ := d.gate.View(d.gate.cfg.Tree)
	err := d.syncer.WaitApplied(ctx, view.Revision)
	return loop.Outlook{Placement: loop.Placement{Known: true, Revision: view.Revision, Checksum: uint64(view.Revision)}}, err
}

func (plainSyncer) NextRound() <-chan struct{}           { return nil }
func (plainSyncer) Notice(context.Context) error         { return nil }
func (plainSyncer) Mark(context.Context) (uint32, error) { return 0, nil }
func (plainSyncer) RecheckRefused()                      {}
func (plainSyncer) Finish(time.Time)                     {}
