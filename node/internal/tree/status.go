package tree

import (
	"github.com/gatesync/gatesync/internal/policy/operation"
	"github.com/gatesync/gatesync/internal/standby"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/syncer"
)

// AddStatus adds what the supervisors know to the trees of a status.
func (g *Group) AddStatus(s *status.Status) {
	for i := range s.Trees {
		t := &s.Trees[i]
		p := g.opened(t.Name)
		if p == nil {
			continue
		}
		t.Operation, t.SwitchRisk = p.owner.current().String(), standby.SwitchRisk(p.Settings())
		if notice := p.upgrade.Load().last.Load().Explain(); notice != "" {
			t.Notices = append(t.Notices, notice)
		}
		if p.owner.state() == operation.Held && t.Storage != syncer.StorageLocal {
			t.HoldSharedWith = p.reportedSharers()
		}
	}
}
