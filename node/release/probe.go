package release

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"regexp"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/longlock"
	"github.com/gatesync/gatesync/internal/base/redact"
	"github.com/gatesync/gatesync/internal/command/setup"
	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/internal/hook/workers"
	"github.com/gatesync/gatesync/internal/platform"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/vfs"
)

// This file finds out whether a failure belongs to new files, or to a gateway that is stopped or was failing before.

// apply runs that hook. With hooks.health_every, health is asked first.
func (r *hookRunner) apply(ctx context.Context) gateway.Run {
	broken := r.gate.record().Failure.Process == gateway.Running // a slow answer must not delay the repair
	if r.cfg.Hooks.HealthEvery > 0 && r.cfg.Hooks.Health != "" && !broken {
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
	if r.cfg.Hooks.AwaitsWriters() && r.gate.refresh(ctx) == nil && r.gate.awaitsWriter() { // an edit has begun during the probe
		return gateway.Run{Postponed: true}
	}
	o, switched := r.reload(ctx)
	run := r.runOf(ctx, o)
	run.Switched = switched
	return run
}

// probeState is what one probe leaves for the next.
type probeState struct {
	forgiven atomic.Bool
	answered atomic.Pointer[string] // see setup.Sites.Answered; nil before the first probe

	mu    longlock.Mutex // held during a probe
	sites *setup.Sites
	last  moment
}

// moment describes a gateway and all of its trees.
type moment struct {
	setup.Moment
	placed, loaded uint64 // sums of generations
}

func (r *hookRunner) moment() moment {
	m := moment{Moment: setup.Moment{Loaded: true, Settled: true, Purged: r.purged.Load()}}
	m.Worker, _ = vfs.Pass(r.gate.mount, "read", func() (int, error) { // unknown if the pid file hangs
		return new(workers.Observer).Present(r.cfg.Host, r.pidFile()).ID, nil
	}, nil)
	r.gate.mu.Lock()
	defer r.gate.mu.Unlock()
	readLogs(r.gate.driver.gates)
	planner := &r.gate.driver.planner
	for _, t := range planner.Trees {
		record := t.Tracker.Record()
		m.placed, m.loaded = m.placed+record.Placed.Generation, m.loaded+record.Loaded.Generation
		edited := t.Disk.Changing || t.Disk.Refused != "" || t.Disk.Draft.Path != ""
		begun := record.Loaded.Generation > 0 || t.SharedWith != "" // a connected tree may be empty
		m.Loaded = m.Loaded && record.Loaded.Generation >= record.Placed.Generation && begun && !edited
		m.Settled = m.Settled && m.Loaded && t.Disk.Uncommitted == 0 && t.Disk.Missing == 0 && !planner.OnTrial(t)
	}
	return m
}

// forgive makes the next probe forget which sites have answered, so that those that fail then do not count.
// The gateway must have loaded the approved files by that probe. It does not block.
func (r *hookRunner) forgive() {
	r.purged.Store(false)
	r.probes.forgiven.Store(true)
}

// answered returns the value of gateway.Record.Answered.
func (r *hookRunner) answered() string {
	return *cmp.Or(r.probes.answered.Load(), &r.cfg.Record.Answered)
}

// probe asks health once. The settings have that hook.
func (r *hookRunner) probe(ctx context.Context) gateway.Run {
	ctx, p := platform.With(ctx, r.cfg.Host), &r.probes
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.forgiven.Swap(false) {
		p.sites, p.last = setup.RememberSites(""), moment{}
	}
	ask := r.askHook
	if setup.SitesPIDFile(r.cfg.Hooks.Health) != "" {
		ask = r.askSites
	}
	o, unasked := ask(ctx)
	if unasked && r.findProcess(ctx) == gateway.Stopped {
		o.OK, o.Why = false, errStopped.Error()
	}
	run := r.runOf(ctx, o)
	run.Unasked = unasked && o.OK
	return run
}

var errStopped = errors.New("the process of the gateway's pid file does not run")

// askSites is the hook `gatesync probe sites`. The caller holds the lock of the probes.
func (r *hookRunner) askSites(ctx context.Context) (o Outcome, unasked bool) {
	p, before, began := &r.probes, r.moment(), time.Now()
	if p.sites == nil {
		p.sites = setup.RememberSites(r.answered())
	}
	changed := before != p.last
	p.last = before
	conf, err := r.readConf()
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, r.cfg.Hooks.Limit())
		defer cancel()
		if p.sites.Ask(limited, conf, changed); before != r.moment() {
			before.Moment = setup.Moment{Purged: before.Purged} // it is unknown which files have answered
		}
		err = cmp.Or(ctx.Err(), p.sites.Judge(time.Now(), before.Moment))
		p.answered.Store(new(p.sites.Answered()))
	}
	if err == nil && !p.sites.Serve() && r.findProcess(ctx) == gateway.Stopped {
		err = errStopped
	}
	if o = (Outcome{OK: err == nil, At: began, Seconds: time.Since(began).Seconds()}); err != nil {
		o.Why = err.Error()
	}
	return o, o.OK && p.sites.Unasked()
}

// onlyRequest matches the health hooks that do nothing but ask their URL. The failure of any other one counts.
var onlyRequest = regexp.MustCompile(`^https?://|\b(curl|wget|probe) `)

// askHook runs a URL or a command, unless another machine would answer.
func (r *hookRunner) askHook(ctx context.Context) (o Outcome, unasked bool) {
	onlyAsks := onlyRequest.MatchString(r.cfg.Hooks.Health)
	if !onlyAsks || !r.asksElsewhere(ctx) {
		if o = r.runCommand(ctx, gateway.Health); o.OK && r.reinstalled(ctx) {
			o.OK, o.Why = false, setup.ErrReinstalled.Error()
		}
		if !onlyAsks && !o.OK || !r.asksElsewhere(ctx) { // the address may have moved meanwhile
			return o, false
		}
	}
	return Outcome{OK: true, At: time.Now()}, true
}

func (r *hookRunner) asksElsewhere(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Hooks.Limit())
	defer cancel()
	if u, err := url.Parse(r.cfg.Hooks.Health); err == nil && config.IsURL(r.cfg.Hooks.Health) {
		return r.cfg.Host.IsElsewhere(ctx, u.Hostname()) // get picks this machine's address among several
	}
	return setup.AsksElsewhere(ctx, r.cfg.Hooks.Health)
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
	if h.PIDFile = r.pidFile(); h.PIDFile != "" && workers.Runs(r.cfg.Host, h.PIDFile) {
		return gateway.Running
	}
	words, _ := config.CommandWords(h.Health) // validated, or empty
	if i := slices.IndexFunc(words, config.IsURL); i >= 0 && !r.asksElsewhere(platform.With(ctx, r.cfg.Host)) {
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
	conn, err := host.DialOwn(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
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

// get runs a health hook that is a URL.
func get(ctx context.Context, url string, limit time.Duration) (o Outcome) {
	o.At = time.Now()
	if err := setup.AskHealth(ctx, url, limit); err != nil {
		o.Why = redact.Passwords(err.Error())
	}
	o.OK, o.Seconds = o.Why == "", time.Since(o.At).Seconds()
	return o
}

// A reinstalled nginx passes its check, and answers 200 on /. It differs from a release in two ways: its files
// went while it was stopped, and it then shows the package's page.

// notePurge records that a stopped gateway has lost its files, until the disk agrees with the cluster again.
func (r *hookRunner) notePurge(disk loop.Outlook) {
	switch pidFile := r.cfg.Hooks.PIDFile; {
	case !r.cfg.AuthorFirst || pidFile == "" || !disk.Known:
	case disk.Missing > 0 && !workers.Runs(r.cfg.Host, pidFile):
		r.purged.Store(true)
	case disk.Missing == 0 && !disk.Changing && disk.Refused == "" && disk.Uncommitted == 0 && disk.Draft.Path == "":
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
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Hooks.Limit())
	defer cancel()
	return setup.ShowsWelcome(ctx, words[i])
}
