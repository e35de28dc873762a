package api

import (
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
)

// refuseUnpacked fails for a change in a folder that each gateway unpacks from a WAR, unless the proposal deletes that WAR.
func (p *proposal) refuseUnpacked() error {
	view, _ := p.of.cfg.Log.View(p.header.GetTree())
	deletions := lists.Filter(p.changes, func(c manifest.Change) bool { return c.New.Absent() })
	deleted := lists.SetOf(deletions, func(c manifest.Change) manifest.Path { return c.Path })

	tree := p.tree.Syncer.Worktree()
	for _, c := range p.changes {
		folder, _, _ := strings.Cut(string(c.Path), "/")
		war := manifest.UnpackedSigns(manifest.Path(folder))[0]
		keepsWAR := !view.Manifest.Entry(war).Absent() && !deleted[war]
		switch {
		case !tree.Ignores(c.Path, c.New.IsDir()):
		case !c.New.Absent() && tree.InOtherWAR(c.Path, c.New.IsDir()):
			return invalid("%s is ignored here, because the gateway unpacks the WAR of a docBase into %s: release that WAR, or remove its Context",
				text.Path(string(c.Path)), text.Path(folder))
		case tree.Ignores(war, false): // no revision removes that WAR, so the file would never be written
			return invalid("%s is ignored here, because it belongs to %s, which the tree ignores",
				text.Path(string(c.Path)), text.Path(string(war)))
		case keepsWAR:
			return invalid("%s is ignored here, because it belongs to %s: to replace that WAR by a folder, add --remove %s",
				text.Path(string(c.Path)), text.Path(string(war)), text.Quote(string(war)))
		}
	}
	return nil
}
