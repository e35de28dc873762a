package node

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/config/setting"
	"github.com/gatesync/gatesync/internal/members/leader"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// snapshot has the settings that are in force at one moment. It never changes.
type snapshot struct {
	own       config.Config    // of this node
	list      []config.Setting // own, with the place of each value
	rules     *pb.ClusterRules // nil: none
	effective config.Config    // own, with the rules merged in
}

// settings publishes the snapshots. Safe for concurrent use.
type settings struct {
	load  func() (config.Config, []config.Setting, error) // nil: the node's own never change
	check func(now, next config.Config) error             // refuses a reload; may be nil
	now   atomic.Pointer[snapshot]
	// refused says why the last reload has failed. It is nil after a success.
	refused atomic.Pointer[string]

	mu        sync.Mutex                      // held while a snapshot is made and published
	followers []func(effective config.Config) // the parts that do not ask by themselves
}

func newSettings(own config.Config, load func() (config.Config, []config.Setting, error)) *settings {
	s, first := &settings{load: load}, snapshot{own: own}
	if load != nil {
		if _, list, err := load(); err == nil {
			first.list = list
		}
	}
	s.publish(first)
	return s
}

// current returns the node's own settings.
func (s *settings) current() config.Config { return s.now.Load().own }

// isSet reports whether the value of a key comes from an operator.
func (s *settings) isSet(key string) bool {
	return slices.ContainsFunc(s.now.Load().list, func(v config.Setting) bool { return v.Key == key && v.From != config.FromDefault })
}

// follow calls fn with the effective settings, now and after each change. fn must not block.
func (s *settings) follow(fn func(config.Config)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.followers = append(s.followers, fn)
	fn(s.now.Load().effective)
}

// publish puts a snapshot in force. The caller holds mu.
func (s *settings) publish(next snapshot) {
	next.effective = rules.Effective(next.own, next.rules)
	s.now.Store(&next)
	for _, fn := range s.followers {
		fn(next.effective)
	}
}

// changeRules puts the rules in force that choose returns for the present ones.
func (s *settings) changeRules(choose func(present *pb.ClusterRules) *pb.ClusterRules) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := *s.now.Load()
	if chosen := choose(next.rules); chosen != next.rules {
		next.rules = chosen
		s.publish(next)
	}
}

// report compares the settings in force with their sources. With reload, it applies those that can
// change now. After an error nothing has changed.
func (s *settings) report(reload bool) (out status.Settings, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() { out.InForce = config.WithClusterRules(s.now.Load().list, s.now.Load().effective) }()
	defer func() {
		if reload && err != nil {
			s.refused.Store(new(err.Error()))
		} else if reload {
			s.refused.Store(nil)
		}
	}()
	out.Waiting, out.Restart = []string{}, []string{}
	if s.load == nil {
		return out, nil
	}
	now := s.now.Load()
	next, list, err := s.load()
	if err != nil {
		return out, err
	}
	for _, key := range config.Changed(now.list, list) {
		switch {
		case setting.NeedsRestart(key):
			out.Waiting, out.Restart = append(out.Waiting, key), append(out.Restart, key)
		case reload:
			out.Applied = append(out.Applied, key)
		default:
			out.Waiting = append(out.Waiting, key)
		}
	}
	if s.check != nil {
		if err = s.check(now.own, next); err != nil {
			out.Refused = err.Error()
		}
	}
	if !reload {
		return out, nil
	}
	if err == nil {
		s.publish(now.reloaded(next, list))
	}
	return out, err
}

// checkProposed returns the error with which a reload would refuse the text of a settings file.
func (s *settings) checkProposed(text []byte) error {
	now := s.current()
	next, _, err := config.Check(text, config.Path(now.DataDir), now.DataDir, config.Source{})
	if err != nil || s.check == nil {
		return err
	}
	return s.check(now, next)
}

// reloaded returns the snapshot with the values of next that need no restart.
func (s snapshot) reloaded(next config.Config, list []config.Setting) snapshot {
	for _, old := range s.list {
		if i := slices.IndexFunc(list, func(n config.Setting) bool { return n.Key == old.Key }); i >= 0 && setting.NeedsRestart(old.Key) {
			list[i] = old
		}
	}
	s.own = setting.With(s.own, next, setting.Node()[setting.Live])
	s.own.Trees, s.list = next.Trees, list
	return s
}

func (s *settings) votes() leader.Policy {
	c := s.current()
	return leader.Policy{Wanted: c.Voters, Reap: c.ReapAfter.Std(), Seats: c.MembersMax}
}
