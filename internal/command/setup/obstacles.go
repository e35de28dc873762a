package setup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/fsuser"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	"github.com/gatesync/gatesync/internal/trees/hazard"
)

// ErrObstacle means that a gateway would not come back from a switch to its standby copies.
var ErrObstacle = errors.New("the gateway cannot be switched to standby copies")

// checkObstacles names all obstacles at once, because some remedies stop the gateway. Unless refuses is set, it only warns.
// present has the trees of the plan that the node has already.
func (m Machine) checkObstacles(ctx context.Context, p *Plan, unit string, present []config.Tree, refuses bool) error {
	trees := lists.Map(p.Trees, func(t config.Tree) config.Tree {
		if has, ok := TreeAt(present, t.Path); ok && has.Standby != "" {
			return has
		}
		return t
	})
	machine := system.Machine(m)
	service := machine.Service(ctx, unit)
	pid := kinds.ProcessIn(m.Proc, p.Dir, 0)
	g := hazard.Gateway{
		Home: p.Dir, Trees: trees, Mounts: mounttable.All(), AsksServer: true,
		Outside: pid != 0 && machine.RunsOutside(pid, service.ID), Requires: hazard.Required(service.Shown), RemoteFS: hazard.RemoteFS(),
	}

	found := lists.Map(g.Find(), func(h turn.Hazard) string {
		why, advice := h.Explain(unit, "", pid)
		return why + ". " + advice
	})
	if !refuses {
		for _, obstacle := range found {
			p.Warn("%s", obstacle)
		}
		return nil
	}

	if unlinked := lists.Collect(trees, needsLink); len(unlinked) > 0 {
		services := []string{unit}
		if len(present) > 0 && !machine.Service(ctx, "gatesync").Missing {
			services = append(services, "gatesync")
		}
		paths := lists.Map(unlinked, func(u system.Unlinked) string { return u.Path })
		found = append(found, fmt.Sprintf("a switch replaces a symbolic link, and there is a mount point instead at or inside %s. "+
			"Paste these steps as root, on one machine at a time, and run this command again. "+
			"They restart the gateway and change /etc/fstab:\n%s",
			strings.Join(paths, " and "), system.LinkSteps(services, unlinked...)))
	}
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("%w:\n%s", ErrObstacle, strings.Join(found, "\n"))
}

// needsLink reports whether a tree with a copy is a mount point, or has mounts inside it and is no link.
func needsLink(t config.Tree) (system.Unlinked, bool) {
	parent, _ := mounttable.Resolve(filepath.Dir(t.Path))
	u := system.Unlinked{Tree: t.Name, Path: filepath.Join(parent, filepath.Base(t.Path))}
	isMountPoint := slices.ContainsFunc(mounttable.All(), func(m vfs.Mount) bool { return m.Point == u.Path })
	u.HasInside = !isMountPoint && fsuser.Submounts(u.Path, t.Preset, t.Ignore) != ""
	return u, t.Standby != "" && t.Link == "" && (isMountPoint || u.HasInside)
}
