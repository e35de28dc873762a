package release

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// confReader returns the configuration on the disk.
type confReader func() (kind.Conf, error)

// readsAny reports whether a reload may read one of some changed or removed files and directories, whose paths are absolute.
func (r *hookRunner) readsAny(ctx context.Context, files []string, read confReader) bool {
	apply, _ := config.CommandWords(r.cfg.Hooks.Apply) // validated
	if !kinds.Masters().OnlyLoads(apply, r.cfg.Hooks.PIDFile) || ctx.Err() != nil {
		return true
	}
	conf, err := read()
	if err != nil {
		return true
	}
	reads, err := vfs.PassLong(r.gate.mount, "stat", func() (bool, error) { return conf.ReadsAny(files), nil }, nil)
	return reads || err != nil
}

// readsNone reports whether the gateway certainly reads none of some files of a tree.
func (r *hookRunner) readsNone(g *Gate, paths []manifest.Path) bool {
	files := lists.Map(paths, func(p manifest.Path) string { return filepath.Join(g.cfg.Path, string(p)) })
	return r.cfg.Hooks.SkipUnread && !r.readsAny(g.ctx, files, r.readConf)
}

func (r *hookRunner) readConf() (kind.Conf, error) {
	tree := config.Tree{Path: r.cfg.Path, Hooks: r.cfg.Hooks}
	return vfs.PassLong(r.gate.mount, "read", func() (kind.Conf, error) {
		return kinds.ReadConf(tree, kinds.CommandLine(system.Machine{Proc: r.cfg.Host.Proc()}, r.pidFile())), nil
	}, nil)
}

func (r *hookRunner) pidFile() string {
	return cmp.Or(r.cfg.Hooks.PIDFile, kinds.SitesPIDFile(r.cfg.Hooks.Health))
}
