package release

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/internal/policy/repair"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// A refused edit keeps its note until it is committed. After the check has passed it, that commit may wait for a rollout,
// and the rollout for a reload. Such a note must therefore not prevent the reload.

// noteAccepted remembers the files that the check has passed, until its next refusal. Deletions may still be withheld.
func (g *Gate) noteAccepted(edits []manifest.Change) {
	if !g.hasSiblings() {
		return
	}
	paths := make(map[manifest.Path]bool, len(edits))
	for _, c := range edits {
		paths[c.Path] = !c.New.Absent()
	}
	g.accepted.Store(&paths)
}

// acceptingPlacer reports no refusal while all refused edits have passed the check and are on their way to the log.
type acceptingPlacer struct {
	placer
	gate *Gate
}

func (p acceptingPlacer) Placement(ctx context.Context) (loop.Placement, error) {
	disk, err := p.placer.Placement(ctx)
	tree := p.gate.holder.Load()
	if err != nil || disk.Refused == "" || !disk.Changing || tree == nil {
		return disk, err
	}
	s, err := (*tree).LoopStatus(ctx)
	if accepted := p.gate.accepted.Load(); err == nil && accepted != nil && allAccepted(s, *accepted) {
		disk.Refused, disk.AwaitsPair = "", false
	}
	return disk, err
}

func allAccepted(s loop.Status, accepted map[manifest.Path]bool) bool {
	return !slices.ContainsFunc(s.Noted[loop.GuardCheck], func(p manifest.Path) bool {
		return !accepted[p] || repair.ParseReason(s.Notes[p].Why).Left
	})
}
