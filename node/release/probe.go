package release

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/redact"
	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/internal/hook/workers"
	"github.com/gatesync/gatesync/internal/platform"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file finds out whether a failure belongs to new files, or to a gateway that is stopped or was failing before.

// apply runs that hook. With hooks.health_every, health is asked first.
func (r *hookRunner) apply(ctx context.Context) gateway.Run {
	if r.cfg.Hooks.HealthEvery > 0 && r.cfg.Hooks.Health != "" {
		probe := r.probe(ctx)
		if ctx.Err() != nil {
			return probe
		}
		r.gate.driver.update(func() { r.gate.facts.Tracker.Probed(time.Now(), probe) })
		record := r.gate.record()
		if last := record.Apply; probe.Process == gateway.Stopped && last.Failed() && last.Files.Generation == record.Placed.Generation &&
			last.Process == gateway.Stopped && time.Since(last.At) < time.Minute {
			return *last // a reload every few seconds would only fill the logs
		}
	}
	o, switched := r.reload(ctx)
	run := r.runOf(ctx, o)
	run.Switched = switched
	return run
}

// probe asks health once. The settings have that hook.
func (r *hookRunner) probe(ctx context.Context) gateway.Run {
	o := r.runCommand(ctx, gateway.Health)
	if o.OK && r.reinstalled(ctx) {
		o.OK, o.Why = false, "nginx shows its welcome page after its files were removed, so it seems to be reinstalled"
	}
	return r.runOf(ctx, o)
}

func (r *hookRunner) runOf(ctx context.Context, o Outcome) gateway.Run {
	run := gateway.Run{OK: o.OK, Why: o.Why, Output: o.Output, At: o.At, Seconds: o.Seconds}
	if !o.OK {
		run.Process = r.process(ctx)
	}
	return run
}

// process is findProcess for the settings that tell a stopped gateway from a failing one.
func (r *hookRunner) process(ctx context.Context) gateway.Process {
	if r.cfg.Hooks.HealthEvery == 0 && !r.cfg.AuthorFirst {
		return ""
	}
	return r.findProcess(ctx)
}

// findProcess finds out whether the gateway runs: by its pid file, or else by the port of the URL in the health hook.
func (r *hookRunner) findProcess(ctx context.Context) gateway.Process {
	h := r.cfg.Hooks
	if h.PIDFile != "" && workers.Runs(r.cfg.Host, h.PIDFile) {
		return gateway.Running
	}
	words, _ := config.CommandWords(h.Health) // validated, or empty
	if i := slices.IndexFunc(words, config.IsURL); i >= 0 {
		return listens(ctx, r.cfg.Host, words[i])
	}
	if h.PIDFile != "" {
		return gateway.Stopped
	}
	return ""
}

func listens(ctx context.Context, host platform.Host, address string) gateway.Process {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := host.Dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return gateway.Stopped
	case err != nil:
		return ""
	}
	_ = conn.Close() // nothing was sent
	return gateway.Running
}

// isStopped reports whether the newest run of a hook has found the gateway stopped.
func isStopped(r gateway.Record) bool {
	newest := r.Apply
	if newest == nil || r.Health != nil && r.Health.At.After(newest.At) {
		newest = r.Health
	}
	return newest != nil && newest.Process == gateway.Stopped
}

// get asks a URL. Any status below 400 is a success. A redirect is an answer, and is not followed.
// start gets the first bytes of the page.
func get(ctx context.Context, url string, limit time.Duration, start []byte) (o Outcome) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	o.At = time.Now()
	defer func() { o.Seconds, o.Why = time.Since(o.At).Seconds(), redact.Passwords(o.Why) }()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		o.Why = err.Error()
		return o
	}
	t := &http.Transport{DisableKeepAlives: true, DialContext: platform.From(ctx).Dial} // the gateway of this machine needs no proxy
	defer t.CloseIdleConnections()
	client := &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	res, err := client.Do(req)
	if err != nil {
		o.Why = err.Error()
		return o
	}
	_, _ = io.ReadFull(res.Body, start) // the page may be shorter
	_ = res.Body.Close()
	if o.OK = res.StatusCode < http.StatusBadRequest; !o.OK {
		o.Why = url + " answers " + res.Status
	}
	return o
}

// A reinstalled nginx passes its check, and answers 200 on /. It differs from a release in two ways: its files
// went while it was stopped, and it then shows the package's page.

const (
	welcomeTitle = "<title>Welcome to nginx"
	// welcomeLimit is how many bytes of an answer are searched for the title.
	welcomeLimit = 256
)

// notePurge records that a stopped gateway has lost its files, until the disk agrees with the cluster again.
func (r *hookRunner) notePurge(disk loop.Placement) {
	switch pidFile := r.cfg.Hooks.PIDFile; {
	case !r.cfg.AuthorFirst || pidFile == "" || !disk.Known:
	case disk.Missing > 0 && !workers.Runs(r.cfg.Host, pidFile):
		r.purged.Store(true)
	case disk.Missing == 0 && !disk.Changing && disk.Refused == "" && disk.Uncommitted == 0:
		r.purged.Store(false)
	}
}

// reinstalled reports whether the URL in the health hook shows nginx's welcome page after a purge.
func (r *hookRunner) reinstalled(ctx context.Context) bool {
	words, _ := config.CommandWords(r.cfg.Hooks.Health) // validated
	i := slices.IndexFunc(words, config.IsURL)
	if i < 0 || !r.purged.Load() {
		return false
	}
	start := make([]byte, welcomeLimit)
	get(platform.With(ctx, r.cfg.Host), words[i], r.cfg.Hooks.Limit(), start)
	return bytes.Contains(start, []byte(welcomeTitle))
}
