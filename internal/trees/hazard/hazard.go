package hazard

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	"github.com/gatesync/gatesync/manifest"
)

// Generated is where systemd keeps the units of /etc/fstab. Each reload makes it anew.
const Generated = "/run/systemd/generator"

// refusesStart is the property of a unit that systemctl can stop, and cannot start.
const refusesStart = "RefuseManualStart=yes"

// Gateway describes a gateway and its machine.
type Gateway struct {
	Home   string        // of the product, or ""
	Trees  []config.Tree // that switch together
	Mounts []vfs.Mount

	Outside  bool     // its process is not in its unit
	Requires []string // the units, and the settings as KEY=PATH, on which the start of its unit depends
	RemoteFS []string // the units that remote-fs.target requires

	// AsksServer is set if the trees are read on their mounts. Otherwise their copies are read, and no file server is touched.
	AsksServer bool
}

// RemoteFS returns Gateway.RemoteFS of this machine.
func RemoteFS() []string {
	entries, _ := os.ReadDir(filepath.Join(Generated, "remote-fs.target.requires")) // it is missing if there are none
	return lists.Map(entries, os.DirEntry.Name)
}

// Find returns the hazards. Those that concern a file server count only for a gateway with a standby copy.
func (g Gateway) Find() (found []turn.Hazard) {
	if g.Outside {
		found = append(found, turn.Hazard{Obstacle: turn.Outside})
	}
	if slices.Contains(g.Requires, refusesStart) {
		found = append(found, turn.Hazard{Obstacle: turn.NoStart, Subject: refusesStart})
	}
	if !slices.ContainsFunc(g.Trees, hasCopy) {
		return found
	}

	for _, path := range lists.AppendNew(g.uncopied(), g.remoteStartDirs()...) {
		found = append(found, turn.Hazard{Obstacle: turn.NoCopy, Subject: path})
	}
	for _, unit := range lists.Filter(g.Requires, g.needsServer) {
		found = append(found, turn.Hazard{Obstacle: turn.NeedsMount, Subject: unit})
	}
	return found
}

func hasCopy(t config.Tree) bool { return t.Standby != "" }

func pathOf(t config.Tree) string { return filepath.Clean(cmp.Or(t.Link, t.Path)) }

// isServer reports whether a file server is mounted at a path.
func (g Gateway) isServer(path string) bool {
	return path != "/" && slices.ContainsFunc(g.Mounts, func(m vfs.Mount) bool { return m.Point == path && !m.Local() })
}

// resolve follows the links of a path until it enters a file server, and reports whether it does.
func (g Gateway) resolve(path string) (string, bool) { return realpath.Until(path, g.isServer) }

// staysOnServer reports whether a path would still lead to a file server after the switch.
func (g Gateway) staysOnServer(path string) bool {
	links := lists.Collect(g.Trees, func(t config.Tree) (string, bool) {
		parent, _ := g.resolve(filepath.Dir(pathOf(t)))
		return filepath.Join(parent, filepath.Base(pathOf(t))), hasCopy(t)
	})

	isRemote := false
	realpath.Until(path, func(next string) bool {
		isRemote = g.isServer(next) && !slices.Contains(links, next)
		return isRemote || slices.Contains(links, next)
	})
	return isRemote
}

// uncopied returns the links and mounts that lead to a file server, and that no switch replaces.
func (g Gateway) uncopied() (paths []string) {
	trees := slices.Clone(g.Trees)
	for _, dir := range kinds.TreeDirs() {
		path := filepath.Join(g.Home, dir)
		if g.Home != "" && !slices.ContainsFunc(trees, func(t config.Tree) bool { return pathOf(t) == path }) {
			trees = append(trees, config.Tree{Path: path})
		}
	}

	for _, t := range trees {
		if !hasCopy(t) && g.staysOnServer(pathOf(t)) {
			paths = append(paths, pathOf(t))
		} else {
			paths = lists.AppendNew(paths, g.uncopiedIn(t)...)
		}
	}
	return paths
}

func (g Gateway) uncopiedIn(t config.Tree) (paths []string) {
	root, isRemote := g.resolve(pathOf(t))
	listed := root
	if isRemote && !g.AsksServer {
		listed = t.Standby
	}
	if listed == "" { // it lies in another tree
		return nil
	}

	gate, dirs := vfs.NewGate(listed), []string{""}
	for i := 0; i < len(dirs); i++ {
		dir := filepath.Join(listed, dirs[i])
		entries, _ := vfs.Pass(gate, "list", func() ([]os.DirEntry, error) { return os.ReadDir(dir) }, nil) // it may have gone
		for _, e := range entries {
			inside := filepath.Join(dirs[i], e.Name())
			switch at := filepath.Join(root, inside); {
			case e.Type().IsRegular(), inside == manifest.MarkerDir:
			case e.IsDir() && !isRemote && g.isServer(at):
				if !hasCopy(t) || !slices.Contains(vfs.Submounts(root, nil).List(), manifest.Path(inside)) {
					paths = append(paths, filepath.Join(pathOf(t), inside))
				}
			case e.IsDir():
				dirs = append(dirs, inside)
			default:
				target, err := vfs.Pass(gate, "readlink", func() (string, error) { return os.Readlink(filepath.Join(listed, inside)) }, nil)
				if err == nil && g.linkStaysOnServer(t, root, inside, target) {
					paths = append(paths, filepath.Join(pathOf(t), inside))
				}
			}
		}
	}
	return paths
}

// linkStaysOnServer is staysOnServer for a link inside a tree whose directory is root. A relative link moves with the tree.
func (g Gateway) linkStaysOnServer(t config.Tree, root, inside, target string) bool {
	if filepath.IsAbs(target) {
		return g.staysOnServer(target)
	}

	afterSwitch := filepath.Join(t.Standby, filepath.Dir(inside), target)
	hasIt := func(other config.Tree) bool { return hasCopy(other) && realpath.Within(afterSwitch, other.Standby) }
	if hasCopy(t) && slices.ContainsFunc(g.Trees, hasIt) {
		return false
	}
	return g.staysOnServer(filepath.Join(root, filepath.Dir(inside), target))
}

// needsServer reports whether a unit or a setting fails without a file server. That of a tree counts also while it is not mounted.
func (g Gateway) needsServer(unit string) bool {
	if _, path, isSetting := strings.Cut(unit, "="); isSetting {
		return filepath.IsAbs(path) && g.staysOnServer(path)
	}
	if unit == "remote-fs.target" {
		return slices.ContainsFunc(g.RemoteFS, func(name string) bool { return strings.HasSuffix(name, ".mount") })
	}
	name, isMount := strings.CutSuffix(unit, ".mount")
	return isMount && (g.isServer(mountPointOf(name)) || slices.Contains(g.RemoteFS, unit))
}

// mountPointOf undoes the escaping with which systemd makes a unit's name of a path.
func mountPointOf(name string) string {
	name = strings.ReplaceAll(name, "-", "/")
	if plain, err := strconv.Unquote(`"` + name + `"`); err == nil {
		name = plain
	}
	return filepath.Join("/", name)
}

// Required returns Gateway.Requires from the properties that `systemctl show` prints, and from the files that they name.
func Required(shown string) (units []string) {
	var files []string
	for line := range strings.Lines(shown) {
		key, value, _ := strings.Cut(line, "=")
		switch key {
		case "FragmentPath":
			files = append(strings.Fields(value), files...)
		case "DropInPaths":
			files = append(files, strings.Fields(value)...)
		}
		if strings.TrimSpace(line) == refusesStart {
			units = append(units, refusesStart)
		}
		if key != "Requires" && key != "Requisite" && key != "BindsTo" {
			continue
		}
		for unit := range strings.FieldsSeq(value) {
			if plain, err := strconv.Unquote(unit); err == nil { // systemd quotes a name with a backslash
				unit = plain
			}
			units = lists.AppendNew(units, unit)
		}
	}
	return append(units, startSettings(files)...)
}
