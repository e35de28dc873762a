package release

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/rollout/planner"
)

// This file finds out whether the process of the gateway runs.

// process is findProcess for the settings that tell a stopped gateway from a failing one.
func (r *hookRunner) process(ctx context.Context) planner.Process {
	if r.cfg.Hooks.HealthEvery == 0 && !r.cfg.AuthorFirst {
		return ""
	}
	return r.findProcess(ctx)
}

// findProcess finds out whether the gateway runs: by its main process, or else by the port of the URL in the health hook.
func (r *hookRunner) findProcess(ctx context.Context) planner.Process {
	if r.master().Runs() {
		return planner.Running
	}
	if process, isAsked := r.askPort(ctx); isAsked || r.pidFile() == "" {
		return process
	}
	return planner.Stopped
}

// askPort connects to the port of the URL in the health hook. It reports whether this machine has such a port.
func (r *hookRunner) askPort(ctx context.Context) (process planner.Process, isAsked bool) {
	health := r.healthURL()
	if health == nil || r.asksElsewhere(platform.With(ctx, r.cfg.Host)) {
		return "", false
	}
	return listens(ctx, r.cfg.Host, health), true
}

func listens(ctx context.Context, host platform.Host, u *url.URL) planner.Process {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := host.DialOwn(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return planner.Stopped
	case err != nil:
		return ""
	}
	_ = conn.Close() // nothing was sent
	return planner.Running
}

// isStopped reports whether the newest run of a hook has found the gateway stopped.
func isStopped(r planner.Record) bool {
	newest := r.Apply
	if newest == nil || r.Health != nil && r.Health.At.After(newest.At) {
		newest = r.Health
	}
	return newest != nil && newest.Process == planner.Stopped
}
