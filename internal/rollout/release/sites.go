package release

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/host/workers"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/syncer/rules"
)

// This file is the health hook `gatesync probe sites`, and answers the comparisons of other gateways.

func newHookRunner(cfg Config, g *Gate) *hookRunner {
	r := &hookRunner{cfg: cfg, gate: g, saved: cfg.Record}
	if kinds.SitesPIDFile(cfg.Hooks.Health) != "" {
		r.sites = webprobe.NewProber(probed{r}, cfg.Record.Answered, cfg.Hooks.Limit())
	}
	return r
}

// probed implements webprobe.Gateway.
type probed struct{ *hookRunner }

func (r probed) Moment() webprobe.Moment {
	present := r.presentWorkers()
	r.gate.mu.Lock()
	defer r.gate.mu.Unlock()

	readLogs(r.gate.driver.gates)
	s := r.gate.driver.planner.State(present.ID)
	switching := present.Overlapped && s.Edited
	return webprobe.Moment{
		Load: webprobe.Load{Worker: present.ID, Generation: s.Generation}, Switching: switching,
		Released: s.Released && !switching, OnTrial: s.OnTrial, Edited: s.Edited,
		Returned: s.Returned, Cleared: s.Cleared, Approved: s.Approved, Purged: r.purged.Load(), Held: s.Held,
	}
}

func (r *hookRunner) presentWorkers() workers.Generation {
	if r.pidFile() == "" {
		return workers.Generation{}
	}
	present, _ := vfs.Pass(r.gate.mount, "read", func() (workers.Generation, error) { // unknown if the pid file hangs
		return new(workers.Observer).Present(r.master()), nil
	}, nil)
	return present
}

// appliedConf is the configuration that apply has given to some workers.
type appliedConf struct {
	webprobe.Config
	worker int
}

func (r probed) Config(load webprobe.Load) (conf webprobe.Config, certain bool, err error) {
	if applied := r.applied.Load(); applied != nil && applied.worker == load.Worker {
		return applied.Config, true, nil
	}
	read, err := r.readConf()
	return read.Config, false, err
}

func (r probed) Listed() []webprobe.Listed {
	if r.cfg.URLs == nil {
		return nil
	}
	return lists.Map(rules.ListedURLs(r.cfg.URLs()), func(l rules.ListedURL) webprobe.Listed { return webprobe.Listed(l) })
}

func (r probed) Stopped(ctx context.Context) bool { return r.findProcess(ctx) == planner.Stopped }

func (r probed) Compare(ctx context.Context, sites []string) []webprobe.Opinion {
	if r.cfg.Compare == nil {
		return make([]webprobe.Opinion, len(sites))
	}
	return lists.Map(r.cfg.Compare(ctx, sites), func(said uint32) webprobe.Opinion { return webprobe.Opinion(said) })
}

// askSites returns the verdict on the loaded files. next has those that the gateway is about to load, or is nil.
func (r *hookRunner) askSites(ctx context.Context, next *webprobe.Config) planner.Run {
	began := time.Now()
	v := r.sites.Probe(ctx, next)

	o := Outcome{OK: v.Err == nil, At: began, Seconds: time.Since(began).Seconds()}
	if v.Err != nil {
		o.Why = v.Err.Error()
	}
	run := r.runOf(ctx, o)
	run.Unasked = o.OK && v.Abstains
	run.Acquits = v.Acquits
	run.Sites = &planner.Sites{
		Untested: v.Untested, Down: v.Down, Unproven: v.Unproven,
		ByEdits: v.ByEdits, Fresh: v.Fresh, Partial: v.Partial, FailedAt: v.FailedAt,
	}
	return run
}

// answered returns the value of planner.Record.Answered.
func (r *hookRunner) answered() string {
	if r.sites == nil {
		return ""
	}
	return r.sites.Stored()
}

// Opinions asks some sites for another gateway, on which they fail. The results are values of webprobe.Opinion.
func (g *Gate) Opinions(ctx context.Context, sites []string) []uint32 {
	if g.hooks == nil || g.refresh(ctx) != nil {
		return nil
	}

	ctx = platform.With(ctx, g.cfg.Host)
	switch r := g.commands(); {
	case r.sites != nil:
		return lists.Map(r.sites.Opinions(ctx, sites), func(o webprobe.Opinion) uint32 { return uint32(o) })
	case r.cfg.Hooks.Health != "" && len(sites) == 1 && sites[0] == ownHookSite:
		return []uint32{uint32(r.opinionOnHook(ctx))}
	}
	return nil
}
