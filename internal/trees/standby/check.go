package standby

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/fsuser"
	"github.com/gatesync/gatesync/internal/host/hookservice"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/manifest"
)

// Check refuses standby settings that cannot work on this machine. It touches no file server.
func Check(t config.Tree) error {
	if t.Standby == "" {
		return nil
	}
	if err := checkLocal(t.Standby, t.Path); err != nil {
		return fmt.Errorf("tree %s: %w", t.Name, err)
	}
	path := cmp.Or(t.Link, t.Path)
	path = filepath.Join(relocate.Resolve(filepath.Dir(path)), filepath.Base(path))
	m, err := vfs.MountOf(path)
	switch inside := fsuser.Submounts(path, t.Preset, t.Ignore); {
	case t.Hooks.Switch != "" || err != nil:
	case inside != "":
		return fmt.Errorf("tree %s cannot be switched to its standby copy, because %s is mounted inside %s, which is no symbolic link: %s",
			t.Name, inside, path, relocate.LinkSteps(t.Name, path, inside))
	case m.Point == path:
		return fmt.Errorf("tree %s cannot be switched to its standby copy, because %s is a mount point, and no symbolic link: "+
			"set standby together with hooks.switch in gatesync.yaml; or %s", t.Name, path, relocate.LinkSteps(t.Name, path, ""))
	case !m.Local():
		return fmt.Errorf("tree %s cannot be switched to its standby copy, because %s lies on a file server: "+
			"let the gateway read through a symbolic link on a local disk, and give that as the tree's path or as link=PATH; "+
			"or set standby together with hooks.switch in gatesync.yaml", t.Name, path)
	}
	return nil
}

// fileServers has the types of file systems that are known to be on another machine, besides NFS.
var fileServers = []string{"cifs", "smb3", "ceph", "lustre", "fuse.glusterfs", "fuse.sshfs", "fuse.ceph-fuse"}

// checkLocal refuses a copy that would fail together with a file server, or with the tree's mount.
func checkLocal(dir, treePath string) error {
	copyDir, treeDir := relocate.Resolve(dir), relocate.Resolve(treePath)
	ofCopy, _ := vfs.MountOf(copyDir) // an unknown mount is not refused
	ofTree, _ := vfs.MountOf(treeDir)
	if copyDir == treeDir { // the tree has switched
		ofTree = vfs.Mount{}
	}
	return checkMounts(dir, ofCopy, ofTree)
}

func checkMounts(dir string, ofCopy, ofTree vfs.Mount) error {
	const remedy = "set standby to a directory on a local disk"
	isSame := ofCopy.Major == ofTree.Major && ofCopy.Minor == ofTree.Minor
	switch {
	case isNFS(ofCopy), slices.Contains(fileServers, ofCopy.Type):
		return fmt.Errorf("%s is on a file server itself: %s", dir, remedy)
	case isSame && !ofCopy.Local() && len(ofCopy.Point) > 1:
		return fmt.Errorf("%s is on the same mount as the tree (%s), and would fail with it: %s", dir, ofCopy.Point, remedy)
	}
	return nil
}

func isNFS(m vfs.Mount) bool { return strings.HasPrefix(m.Type, "nfs") }

// TakesTurns reports whether the Restarter switches a tree. all has the trees of the node.
func TakesTurns(t config.Tree, all []config.Tree) bool {
	return t.Unit != "" && hookservice.GatewayUnit(all) != ""
}

// SwitchRisk says what harm a switch of the gateway's path does with these settings, and how to avoid it.
// It returns "" if none is known. all has the trees of the node.
func SwitchRisk(t config.Tree, all []config.Tree) string {
	hasOwnHook := t.Hooks.Switch != "" || strings.Contains(t.Hooks.Apply, "restart")
	if !manifest.Refuses(t.Preset) || hasOwnHook || TakesTurns(t, all) {
		return ""
	}

	remedy := "stop it for a move, and name its service with `up --unit` for a standby copy"
	if t.Unit != "" {
		remedy = "unit has no effect while another tree has hooks.switch, so remove that hook, or give this tree one too"
	}
	gateway := "a " + kinds.TraitsOf(t.Preset).Title + " gateway"
	return gateway + " refuses later updates of its APIs if its link is switched while it runs, and nothing restarts it: " +
		remedy + " (docs/shared-mounts.md#gateways-restart-in-turn)"
}
