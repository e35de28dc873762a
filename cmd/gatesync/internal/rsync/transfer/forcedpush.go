package transfer

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/store/saved"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// NarrowPush makes the directory that a pusher has asked for the only tree.
func (k *Key) NarrowPush(cfg *target.ReceiverConfig, asked string, hello *pb.PushHello) (err error) {
	name, path, _ := strings.Cut(strings.Split(asked, ",")[0], "=")
	if same := slices.Equal(k.Flags, []string{strings.Replace(asked, "=~/", "=", 1)}); asked == "" || same && k.Command == "" {
		k.beginAtHome(cfg, path)
		return nil
	} else if same {
		path = k.Trees[0].Path
	}
	path = k.anchor(withHome(path, realpath.Of(cmp.Or(k.Home, "."))))
	if err = k.choose(path); err != nil {
		return err
	}
	if path, err = k.resolve(path, true); err != nil {
		return err
	}
	cfg.Trees = []config.Tree{k.tree}
	if k.tree.Name == "tree" && cluster.IsName(name) { // such a key takes any tree of a cluster
		cfg.Trees[0].Name = name
	}
	unmounted := k.checkMount(filepath.Join(k.DataDir, saved.Below), hello.GetFresh(), hello.GetDryRun())
	dir, below := strings.CutPrefix(path, k.top)
	if !below {
		return nil // the marker of a whole tree shows a missing mount
	}
	if k.ignores(path, true) {
		return fmt.Errorf("the forced command of this key ignores %s; name another path", path)
	}
	tree := &cfg.Trees[0]
	cfg.DataDir, cfg.Subdirectory, tree.Path = k.dataDir(path), true, path
	tree.Preset, tree.Ignore = manifest.RulesBelow(tree.Preset, k.patterns(), manifest.Path(dir))
	if tree.Preset != k.tree.Preset {
		cfg.Order = k.tree.Preset
	}
	return unmounted
}

// beginAtHome moves the tree of a sender's own command line to the home directory, if the sender has written ~/ and
// the ssh server has started its shell elsewhere.
func (k *Key) beginAtHome(cfg *target.ReceiverConfig, path string) {
	if k.Home == "" || !strings.HasPrefix(path, "~/") || realpath.Of(k.Home) == realpath.Of(".") {
		return
	}
	tree := k.Trees[0]
	tree.Path = filepath.Clean(withHome(path, k.Home))
	cfg.Trees = []config.Tree{tree}
	if k.DataDirOf != nil {
		cfg.DataDir = k.DataDirOf(cfg.Trees)
	}
}
