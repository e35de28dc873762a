package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/node/status"
)

const (
	firstLoadTimeout  = 30 * time.Second // without progress
	firstLoadInterval = 100 * time.Millisecond
)

// finishJoin waits until the daemon has the cluster's files and the gateway has loaded them, as long as the sync advances.
func (a *app) finishJoin(ctx context.Context, cfg config.Config) error {
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled, show := time.AfterFunc(firstLoadTimeout, cancel), a.syncProgress()
	defer stalled.Stop()
	for pause := (backoff.Backoff{First: firstLoadInterval, Max: client.ProgressInterval}); await.For(limited, pause.Next()) == nil; {
		now, err := a.daemonStatus(limited)
		if err == nil && !slices.ContainsFunc(cfg.Trees, func(t config.Tree) bool { return !firstLoadEnded(now, t) }) {
			show()
			a.warnOfFirstLoad(now)
			return nil
		}
		if show(slices.DeleteFunc(now.Members, func(m status.MemberStatus) bool { return m.ID != now.Node.ID })...) {
			stalled.Reset(firstLoadTimeout)
		}
	}

	show()
	if ctx.Err() == nil && limited.Err() != nil {
		fmt.Fprintln(a.Stderr, "warning: the gateway has not loaded the cluster's files yet; see `gatesync status`")
	}
	return ctx.Err()
}

// followJoin runs beside a daemon in the foreground, and says how its gateway differs from the others.
func (a *app) followJoin(ctx context.Context, cfg config.Config) {
	if a.finishJoin(ctx, cfg) == nil {
		a.reportExtraFiles(ctx, cfg)
	}
}

// warnOfFirstLoad says why a running gateway still has the files from before the join.
func (a *app) warnOfFirstLoad(s status.Status) {
	for _, t := range s.Trees {
		why := ""
		switch r := t.Release; {
		case r == nil:
		case r.Refused != nil:
			why = r.Refused.Why
		case r.Apply != nil && !r.Apply.OK && !r.Stopped:
			failure := planner.Run{Why: r.Apply.Why, Output: r.Apply.Output}.Quote("")
			why = failure.Words + failure.Output
		}
		if why != "" {
			fmt.Fprintf(a.Stderr, "warning: the gateway has not loaded the cluster's files of tree %s: %s\n", t.Name, text.Printable(why))
		}
	}
}

// firstLoadEnded reports whether a tree has loaded the cluster's files, or waiting cannot help.
func firstLoadEnded(s status.Status, tree config.Tree) bool {
	t, _ := lists.Find(s.Trees, func(t status.TreeStatus) bool { return t.Name == tree.Name })
	r := t.Release
	if tree.Hooks.Apply == "" {
		return s.CaughtUp && t.Applied >= s.Revision || r != nil && r.Refused != nil
	}
	return r != nil && (r.Loaded > 0 || r.Refused != nil || r.Apply != nil && r.Apply.Revision > 0 && !r.Apply.OK)
}
