package opener

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/deploy"
	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/internal/hookservice"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/release"
	"github.com/gatesync/gatesync/node/trees"
	"github.com/gatesync/gatesync/syncer"
)

// release makes the gate between the log and the syncer of a tree.
func (o *Opener) release(t config.Tree, ignore *manifest.Ignore) (*release.Gate, error) {
	file := datadir.Dir(o.Config.DataDir).HoldPath(t.Name)
	hold := &release.Hold{}
	if err := datadir.ReadJSON(file, hold); errors.Is(err, fs.ErrNotExist) {
		hold = nil
	} else if err != nil {
		return nil, fmt.Errorf("%w; it says at which revision `gatesync hold` keeps the tree: remove it to end that", err)
	}
	copied, err := filepath.Abs(datadir.Dir(o.Config.DataDir).CheckCopy(t.Name))
	if err != nil {
		return nil, err
	}
	path, err := filepath.Abs(t.Path)
	if err != nil {
		return nil, err
	}
	recordFile := datadir.Dir(o.Config.DataDir).GatewayPath(t.Name)
	hookSocket := ""
	if o.Config.DataDir == config.ServiceDataDir {
		hookSocket = hookservice.Socket
	}
	return release.New(release.Config{
		HookSocket: hookSocket, Launcher: o.Launcher,
		Record: o.readRecord(recordFile), SaveRecord: func(r gateway.Record) error { return datadir.WriteJSON(recordFile, r) },
		Hold: hold, SaveHold: func(h *release.Hold) error { return saveHold(file, h) },
		Self: string(o.File.Node), Tree: t.Name, Path: path, Hooks: t.Hooks, Copy: copied, Rollout: t.Rollout.Rules(),
		Log: o.Counted, Has: o.Blobs.Has, Fetch: o.Carrier.Fetch, Ignore: ignore, Logger: o.Logger,
		Content: func(d manifest.Digest) (io.ReadCloser, error) { return o.Blobs.Open(d) },
	}), nil
}

// deployer makes the Deployer of a tree that does not run yet.
func (o *Opener) deployer(t config.Tree, gate *release.Gate, sy *syncer.Syncer) *deploy.Deployer {
	return deploy.New(deploy.Config{
		Name: t.Name, Path: t.Path, LockFile: datadir.Dir(o.Config.DataDir).DeployLock(t.Name), Gate: gate, Tree: sy, Logger: o.Logger,
	})
}

// readRecord returns what a gateway has loaded. Without a record the hooks run once, so a damaged
// file is no error.
func (o *Opener) readRecord(file string) (r gateway.Record) {
	if err := datadir.ReadJSON(file, &r); err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			o.Logger.Warn("cannot read what the gateway has loaded, so its hooks run again", "err", err)
		}
		return gateway.Record{}
	}
	return r
}

func saveHold(file string, h *release.Hold) error {
	if h != nil {
		return datadir.WriteJSON(file, h)
	}
	if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// checkOf returns the check of a gate, or nil if the settings have none. So a tree without
// one proposes at once.
func checkOf(g *release.Gate) syncer.Check {
	if !g.Checks() {
		return nil
	}
	return g.Check
}

// runReleased runs a tree together with its gate and its deployments.
func runReleased(ctx context.Context, t *trees.Tree) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { t.Release.Run(ctx, t.Syncer) })
	wg.Go(func() { t.Deployer.Run(ctx) })
	return t.Syncer.Run(ctx)
}
