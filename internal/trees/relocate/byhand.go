package relocate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/mounttable"
)

// Strayed reports whether an operator or another program has switched the gateway's path between the
// mount and the standby copy. The next opening of the tree follows that. It touches no file server.
func (m *Mover) Strayed() bool {
	before := m.journal.get()
	_, strayed := before.switchedByHand(m.owner.Settings())
	after := m.journal.get() // a move may have switched the path meanwhile
	return strayed && after.Switch == nil && after.Since.Equal(before.Since)
}

// switchedByHand describes that switch, and reports whether there was one.
func (s saved) switchedByHand(t config.Tree) (sw pathSwitch, ok bool) {
	hasStandby := t.Standby != "" || s.Standby
	if s.Switch != nil || !hasStandby {
		return sw, false
	}

	link := cmp.Or(s.Link, s.Path)
	if s.Home == "" {
		link = cmp.Or(t.Link, s.Path)
	}
	leads := Resolve(link)
	standby := s.Directory
	if !s.Standby {
		standby = Resolve(t.Standby)
	}

	hookReplacedNoLink := s.HookBoot != "" && s.Root != "" && s.Link == ""
	if hookReplacedNoLink {
		hookMountRemoved := s.Covered && mounttable.IsRemote(leads) && !mounttable.IsRemote(s.Directory)
		if !hookMountRemoved {
			return sw, false
		}
		leads = s.Previous
	}

	_, copied := s.Places[standby]
	backToMount := s.Directory == standby && leads == s.Previous
	overToStandby := s.Directory != standby && leads == standby
	switch {
	case backToMount: // its files may be old, so the node joins it
		sw = pathSwitch{From: standby, To: leads, Shared: true}
	case overToStandby && copied && s.Mirrored != "":
		sw = pathSwitch{From: s.Mirrored, To: standby, Immediate: true, Standby: true}
	default:
		return sw, false
	}

	sw.Method = ByLink
	sw.Link = resolveParent(link)
	sw.Hooked = true
	sw.Why = "the gateway's path was switched by hand"
	sw.Remote = mounttable.IsRemote(sw.From)
	sw.Above = mountPoint(sw.From)
	sw.Submounts = s.Submounts
	return sw, true
}

// followPath gives the tree the records of the directory that the gateway was switched to by hand.
func (m *Mover) followPath(ctx context.Context, records io.Closer) error {
	sw, strayed := m.journal.get().switchedByHand(m.cfg.Tree)
	if !strayed {
		return nil
	}
	m.cfg.Logger.Warn("the gateway's path was switched by hand, and the tree follows it", "tree", m.cfg.Tree.Name, "to", sw.To)
	defer m.moved.Send()
	if err := errors.Join(records.Close(), runSteps(m.journal.steps(ctx, sw))); err != nil {
		return fmt.Errorf("tree %s: follow the gateway's path to %s: %w", m.cfg.Tree.Name, sw.To, err)
	}
	return nil
}

// noteMirrored saves which directory the standby copy stands in for. The tree's path no longer tells
// that once it was switched by hand. It also saves the submounts, so that a daemon that starts without
// them knows that they have failed.
func (m *Mover) noteMirrored(dir string) error {
	submounts := m.submounts()
	if s := m.journal.get(); s.Mirrored == dir && s.Submounts == submounts {
		return nil
	}
	return m.journal.update(func(s *saved) { s.Mirrored, s.Submounts = dir, submounts })
}
