package product

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/syncer/oldfiles"
)

// Dir is the place where a tree's product would be. The zero value stands for a tree that has none.
type Dir struct {
	kind.Product
	root string
}

// Of returns the product's directory of a tree, by the text of its path.
func Of(preset, root string) Dir {
	root = filepath.Clean(root)
	product := kinds.ProductAround(preset, root)
	if product.Home == "" {
		return Dir{}
	}
	return Dir{Product: product, root: root}
}

// TreeOf returns the tree by which the product around t is recognized. That is t, unless it lies in the product of another one.
func TreeOf(t config.Tree, all []config.Tree) config.Tree {
	for _, main := range slices.Concat([]config.Tree{t}, all) {
		if Of(main.Preset, main.Path).Encloses(t.Path) {
			return main
		}
	}
	return t
}

// Encloses reports whether a path is in the product, by its text.
func (d Dir) Encloses(path string) bool { return d.Home != "" && strings.HasPrefix(path, d.Home+"/") }

// Installation identifies what was unpacked once.
type Installation = oldfiles.Installation

// Installation reads what is installed now, without looking into a tree.
func (d Dir) Installation() Installation {
	i := Installation{Parent: identityOf(filepath.Dir(d.root)), Program: identityOf(d.Program), Version: d.Version()}
	if d.Conf != "" && i.Program == "" {
		i.Conf, i.Root = identityOf(d.Conf), identityOf(d.root)
	}
	return i
}

// Record is Installation with all that State needs to know about an earlier one.
func (d Dir) Record() Installation {
	i := d.Installation()
	i.HasArtifacts, i.ProgramSize = d.hasArtifacts(), d.programSize()
	return i
}

// programSize returns 0 if the program is missing, or the product states its version.
func (d Dir) programSize() int64 {
	if d.HasVersions() {
		return 0
	}
	info, err := os.Stat(d.Program)
	if err != nil {
		return 0
	}
	return info.Size()
}

// HasVersionOf reports whether the installed product has the version of a recorded one, as far as that can be seen.
func (d Dir) HasVersionOf(earlier Installation) bool {
	return d.Version() == earlier.Version && d.programSize() == earlier.ProgramSize
}

func (d Dir) hasArtifacts() bool {
	return d.Artifacts != "" && mayExist(d.Artifacts)
}

// HasVersions reports whether the files in the tree depend on the product's version.
func (d Dir) HasVersions() bool { return d.Versions != nil }

// Version returns the version of the product, or "" if it can only be guessed.
func (d Dir) Version() string {
	if !d.HasVersions() {
		return ""
	}
	return d.Versions.Stated(d.Home)
}

// CheckFit returns an error if the installed product would harm the other gateways of the tree, which have some version.
func (d Dir) CheckFit(clusterVersion string) error {
	if !d.HasVersions() || clusterVersion == "" {
		return nil
	}
	inside := strings.TrimPrefix(d.root, d.Home+"/")
	why := d.Versions.WhyUnfit(d.Home, inside, clusterVersion)
	if why == "" {
		return nil
	}
	return fmt.Errorf("the cluster's gateways have version %s, so this directory is not used. %s: "+
		"put the earlier version back, or give the new one a cluster of its own", clusterVersion, why)
}

// HasLayout reports whether the directories exist without which it is no product.
func (d Dir) HasLayout() bool {
	hasConf := d.Conf == "" || Exists(d.Conf)
	return d.Home != "" && hasConf && mayExist(d.MainTree)
}

// Contains reports whether a tree comes and goes with the product. One on a volume of its own does not.
func (d Dir) Contains(tree string) bool {
	root, errRoot := stat(tree, 0)
	parent, errParent := stat(filepath.Dir(d.root), 0)
	return errRoot == nil && errParent == nil && root.dev == parent.dev
}

// State says how much is there of the installation that follows an earlier one.
func (d Dir) State(earlier, now Installation) State {
	switch {
	case d.HasLayout() && (now.Program != "" || earlier.Program == "") && (d.hasArtifacts() || !earlier.HasArtifacts):
		return Whole
	case now.Program != "" || mayExist(d.root):
		return Partial
	}
	return Absent
}

// identityOf returns a text that differs for a file that was made again, or "" if it is missing.
func identityOf(path string) string {
	switch st, err := stat(path, 0); {
	case err != nil:
		return ""
	case st.born != 0: // overlayfs gives other inode numbers at each mount
		return fmt.Sprint("born ", st.born)
	}
	return "handle " + handleOf(path)
}

// Exists reports whether a path leads somewhere.
func Exists(path string) bool {
	_, err := stat(path, 0)
	return err == nil
}

// mayExist is Exists for a path that may belong to another tree. A mount of that tree can hang
// while this one works, so what lies on a file server is not asked for, and counts as present.
func mayExist(path string) bool {
	_, isRemote := resolve(path)
	return isRemote || Exists(path)
}

// resolve is replaced by tests.
var resolve = mounttable.Resolve
