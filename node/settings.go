package node

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/leader"
	"github.com/gatesync/gatesync/node/report"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/pulse"
)

// reloadable begins the keys that can change while the node runs.
var reloadable = []string{
	"notify", "notify_after",
	"http_token", "limit", "voters", "members_max", "reap_after", "history.", "ready.", "log.level",
	"leave_on_stop", "forget_after", "trees.", "guard.",
}

func isReloadable(key string) bool {
	return slices.ContainsFunc(reloadable, func(k string) bool { return key == k || strings.HasSuffix(k, ".") && strings.HasPrefix(key, k) })
}

// settings are the values that are in force. Safe for concurrent use.
type settings struct {
	load  func() (config.Config, []config.Setting, error) // nil: nothing changes
	apply func(config.Config)                             // tells the parts that do not ask by themselves
	check func(now, next config.Config) error             // refuses a reload; may be nil

	applying sync.Mutex // held while the opener is given settings

	mu   sync.Mutex
	now  config.Config
	list []config.Setting
}

// current returns the settings. Only reloadable keys ever change in it.
func (s *settings) current() config.Config {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// report compares the settings in force with their sources. With reload, it first applies
// those that can change now. If the settings cannot be read, nothing changes.
func (s *settings) report(reload bool) (status.Settings, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := status.Settings{InForce: slices.Clone(s.list), Waiting: []string{}, Restart: []string{}}
	if s.load == nil {
		return out, nil
	}
	next, list, err := s.load()
	if err != nil {
		return out, err
	}
	for _, key := range config.Changed(s.list, list) {
		switch {
		case !isReloadable(key):
			out.Waiting, out.Restart = append(out.Waiting, key), append(out.Restart, key)
		case reload:
			out.Applied = append(out.Applied, key)
		default:
			out.Waiting = append(out.Waiting, key)
		}
	}
	if s.check != nil {
		if err = s.check(s.now, next); err != nil {
			out.Refused = err.Error()
		}
	}
	if !reload {
		return out, nil
	}
	if err != nil {
		return out, err
	}
	s.now.Trees, s.now.Guard = next.Trees, next.Guard
	s.now.HTTPToken, s.now.Limit, s.now.Voters, s.now.MembersMax, s.now.ReapAfter = next.HTTPToken, next.Limit, next.Voters, next.MembersMax, next.ReapAfter
	s.now.Notify, s.now.NotifyAfter = next.Notify, next.NotifyAfter
	s.now.LeaveOnStop, s.now.ForgetAfter = next.LeaveOnStop, next.ForgetAfter
	s.now.History, s.now.Ready, s.now.Log.Level = next.History, next.Ready, next.Log.Level
	for i, n := range list {
		if at := slices.IndexFunc(s.list, func(old config.Setting) bool { return old.Key == n.Key }); at >= 0 && !isReloadable(n.Key) {
			list[i] = s.list[at]
		}
	}
	s.list = list
	out.InForce = slices.Clone(s.list)
	s.apply(s.now)
	return out, nil
}

// openSettings prepares the settings that can change while the node runs.
func (n *Node) openSettings() {
	n.settings = &settings{load: n.opts.Settings, now: n.cfg, check: n.checkDirectories, apply: func(c config.Config) {
		n.push.Limit(int64(c.Limit))
		if n.page != nil {
			n.page.SetToken(c.HTTPToken)
		}
		if n.opts.LogLevel != nil {
			_ = n.opts.LogLevel.UnmarshalText([]byte(c.Log.Level)) // the settings were validated
		}
	}}
	n.renew = make(chan struct{}, 1)
	if n.opts.Settings != nil {
		if _, list, err := n.opts.Settings(); err == nil {
			n.settings.list = list
		}
	}
}

// startTrees opens the trees with the effective settings.
func (n *Node) startTrees(s *stages) error {
	n.settings.applying.Lock()
	defer n.settings.applying.Unlock()
	if err := n.supervisors.Start(n.effective(n.settings.current()), s.runTree); err != nil {
		return err
	}
	watch := func(ctx context.Context, tree string) (context.Context, func()) {
		return n.loops.Watch(ctx, report.TreePart+tree)
	}
	s.run("settings of the trees", treeStopTimeout, func(ctx context.Context) error { return n.supervisors.Run(ctx, watch) }).flushes()
	return nil
}

// applyTrees returns when the trees run with the effective settings. Safe for concurrent use.
func (n *Node) applyTrees(ctx context.Context) error {
	n.settings.applying.Lock()
	n.supervisors.Configure(n.effective(n.settings.current()))
	n.settings.applying.Unlock()
	return n.supervisors.Await(ctx)
}

// reloadSettings reads the settings and the certificates of an own PKI again when it is
// asked to.
func (n *Node) reloadSettings(ctx context.Context) error {
	for {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-n.opts.Reload:
		}
		pulse.Busy(ctx, pulse.Short)
		select {
		case n.renew <- struct{}{}:
		default: // the certificates will be read anyway
		}
		r, err := n.settings.report(true)
		if err != nil {
			n.logger.Error("the settings cannot be used, and nothing changes; `gatesync config check` says why", "err", err)
			continue
		}
		if err := n.applyTrees(ctx); err != nil {
			n.logger.Error("not all trees run with the new settings", "err", err)
		}
		n.logger.Info("settings read again", "changed", r.Applied, "needs_restart", r.Restart)
	}
}

func (s *settings) votes() leader.Policy {
	c := s.current()
	return leader.Policy{Wanted: c.Voters, Reap: c.ReapAfter.Std(), Seats: c.MembersMax}
}
