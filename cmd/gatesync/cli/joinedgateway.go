package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/setup"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/wait"
)

// A joiner chooses its health hooks for files that the join replaces. So the join records them as provisional, and the
// daemon chooses again when the gateway has loaded the cluster's files. That may be several starts later.

const (
	provisionalFile      = "provisional-health.json"
	firstLoadTimeout     = 30 * time.Second
	firstLoadInterval    = 100 * time.Millisecond
	maxFirstLoadInterval = time.Second
)

// provisionalHealth has the provisional hooks, by the name of the tree.
type provisionalHealth map[string]string

// provisional returns the health hooks that depend on the files of their trees.
func (f *gatewayFlags) provisional() provisionalHealth {
	hooks := provisionalHealth{}
	for _, p := range f.plans {
		for _, t := range p.Trees {
			if t.Hooks.Apply != "" && f.health == "" {
				hooks[t.Name] = t.Hooks.Health
			}
		}
	}
	return hooks
}

func (a *app) readProvisional() (hooks provisionalHealth, err error) {
	if err = datadir.ReadJSON(datadir.Dir(a.dataDir).Path(provisionalFile), &hooks); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return hooks, err
}

func (a *app) saveProvisional(hooks provisionalHealth) error {
	path := datadir.Dir(a.dataDir).Path(provisionalFile)
	if len(hooks) > 0 {
		return datadir.WriteJSON(path, hooks)
	}
	return atomicfile.Remove(path)
}

// settleHealth replaces the provisional hooks of this process's daemon. After an error, the next start tries again.
func (a *app) settleHealth(ctx context.Context, logger *slog.Logger) error {
	hooks, err := a.readProvisional()
	if err != nil || len(hooks) == 0 {
		return err
	}
	return a.pollStatus(ctx, func(s status.Status) (bool, error) {
		if !s.CaughtUp || triesChange(s) { // a hook that fits a bad change would vouch for it
			return false, nil
		}
		for _, t := range s.Trees {
			if first, ok := hooks[t.Name]; ok && runsOnlyCommitted(t) {
				if err := a.replaceHealth(ctx, t.Name, first, logger); err != nil {
					return false, err
				}
				delete(hooks, t.Name)
				if err := a.saveProvisional(hooks); err != nil {
					return false, err
				}
			}
		}
		return len(hooks) == 0, nil
	})
}

// runsOnlyCommitted reports whether the gateway has loaded the placed files, and no local edit waits for its trial.
func runsOnlyCommitted(t status.TreeStatus) bool {
	return t.Unsent+t.Pending+len(t.CheckRefuses) == 0 && t.Release != nil && t.Release.Loaded > 0 && t.Release.Loaded >= t.Release.Placed
}

// triesChange reports whether a gateway of this node has files that a rollout has not passed yet.
func triesChange(s status.Status) bool {
	return slices.ContainsFunc(s.Rollouts, func(r status.RolloutStatus) bool {
		return slices.ContainsFunc(s.Trees, func(t status.TreeStatus) bool {
			return t.Name == r.Tree && t.Release != nil && t.Applied >= r.From
		})
	})
}

// replaceHealth chooses the health hook of a tree, unless an operator has replaced the first one.
func (a *app) replaceHealth(ctx context.Context, tree, first string, logger *slog.Logger) error {
	untouched := func(t config.Tree) bool { return t.Name == tree && t.Hooks.Health == first }
	cfg, err := a.load(nil)
	i := slices.IndexFunc(cfg.Trees, untouched)
	if err != nil || i < 0 {
		return err
	}
	_, o := (&gatewayFlags{service: config.HasService(a.dataDir)}).machine(a)
	health := setup.HealthNow(ctx, cfg.Trees[i], o)
	if health == first || ctx.Err() != nil {
		return ctx.Err()
	}
	if cfg, err = a.load(nil); err != nil || !slices.ContainsFunc(cfg.Trees, untouched) { // the gateway may have answered slowly
		return err
	}
	if err := config.Set(a.dataDir, "trees."+tree+".hooks.health", health); err != nil {
		return err
	}
	logger.Info("the gateway has loaded the cluster's files, so health was chosen again", "tree", tree, "health", health)
	_, err = a.settings(ctx, true)
	return err
}

// finishJoin waits until the service has loaded the cluster's files and has replaced the provisional hooks, and prints the new ones.
func (a *app) finishJoin(ctx context.Context, before config.Config, first provisionalHealth) error {
	limited, cancel := context.WithTimeout(ctx, firstLoadTimeout)
	defer cancel()
	err := a.pollStatus(limited, func(now status.Status) (bool, error) {
		left, err := a.readProvisional()
		return !slices.ContainsFunc(before.Trees, func(t config.Tree) bool {
			_, provisional := left[t.Name]
			return t.Hooks.Apply != "" &&
				!slices.ContainsFunc(now.Trees, func(s status.TreeStatus) bool { return s.Name == t.Name && firstLoadEnded(s, provisional) })
		}), err
	})
	if err != nil && ctx.Err() == nil {
		fmt.Fprintln(a.Stderr, "warning: the gateway has not loaded the cluster's files yet; see `gatesync status`")
	}
	cfg, err := a.load(nil)
	for _, t := range cfg.Trees {
		if was, ok := first[t.Name]; ok && was != t.Hooks.Health {
			fmt.Fprintf(a.Stdout, "tree %s has the cluster's files, so health is now: %s\n", t.Name, text.Printable(t.Hooks.Health))
		}
	}
	return errors.Join(err, ctx.Err())
}

// firstLoadEnded reports whether a tree has loaded the cluster's files and has its final health hook, or waiting cannot help.
func firstLoadEnded(t status.TreeStatus, provisional bool) bool {
	r := t.Release
	return r != nil && (r.Loaded > 0 && !provisional || r.Refused != nil || r.Apply != nil && r.Apply.Revision > 0 && !r.Apply.OK)
}

// pollStatus gives the daemon's status to a function until that is done or fails. A daemon that does not answer is asked again.
func (a *app) pollStatus(ctx context.Context, step func(status.Status) (done bool, err error)) error {
	pause := backoff.Backoff{First: firstLoadInterval, Max: maxFirstLoadInterval}
	for {
		if s, err := a.daemonStatus(ctx); err == nil {
			if done, err := step(s); done || err != nil {
				return err
			}
		}
		if err := wait.For(ctx, pause.Next()); err != nil {
			return err
		}
	}
}
