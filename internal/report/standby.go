package report

import (
	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/node/status"
)

// standby returns the state of a tree's standby copy, and reports whether it has one.
func (r *Report) standby(tree string) (standby.Status, bool) {
	if r.Standby != nil {
		if guard := r.Standby(tree); guard != nil {
			return guard.Status(), true
		}
	}
	return standby.Status{}, false
}

// standbyStatus returns nil for a tree without a standby copy.
func (r *Report) standbyStatus(tree string) *status.StandbyStatus {
	s, ok := r.standby(tree)
	if !ok {
		return nil
	}
	return &status.StandbyStatus{
		Dir: s.Dir, Active: s.Active, Complete: s.Complete, Current: s.Current, Since: s.Since, Why: s.Why,
		Mount: s.Mount, MountBack: s.Back, Returns: s.Returns, Error: s.Trouble, SwitchAt: s.SwitchAt, Patient: s.Patient,
	}
}
