package release

import (
	"context"
	"errors"

	"github.com/gatesync/gatesync/internal/host/hookservice"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/host/workers"
	"github.com/gatesync/gatesync/internal/kinds"
)

// master says how the gateway's main process is found.
func (r *hookRunner) master() workers.Master {
	m := kinds.Masters().MasterOf(r.cfg.Host.Proc(), r.cfg.Path, r.cfg.Hooks)
	m.PIDFile = r.pidFile()
	return m
}

// restorePIDFile writes the pid file of a running gateway again, because each command that reloads it reads
// that file. nginx deletes it in a reload that only changes the spelling of its path.
func (r *hookRunner) restorePIDFile(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Hooks.Limit())
	defer cancel()

	master := r.master()
	service := hookservice.Client{Socket: r.cfg.HookSocket, Spare: r.cfg.spare}
	files, err := vfs.PassLong(r.gate.mount, "write", func() (files []string, err error) { // the file may be in the tree
		pid, files := master.LostPIDFiles()
		if len(files) > 0 && service.Installed() && hookservice.ReloadOf(master.Reload) != "" {
			return files, service.RestorePIDFile(ctx, master.Reload)
		}
		for _, file := range files {
			err = errors.Join(err, workers.WritePIDFile(file, pid))
		}
		return files, err
	}, nil)

	if err != nil {
		r.cfg.Logger.Warn("cannot put back the pid file of the running gateway", "tree", r.cfg.Tree, "err", err)
	} else if len(files) > 0 {
		r.cfg.Logger.Info("the gateway was found without its pid file", "tree", r.cfg.Tree, "files", files)
	}
}
