package api

import (
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/datadir"
)

// SSHTargets are the targets that this node may push to over ssh. They come from its own
// settings. Every member can add a target to the log, and must not decide where the ssh
// keys of the others are used. Safe for concurrent use.
//
// If the settings lack ssh_targets, the list is in a file of its own until the next start.
type SSHTargets struct {
	dir    datadir.Dir
	logger *slog.Logger

	mu      sync.Mutex
	listed  []string // nil until the list is known
	ownFile bool     // the list is in its own file, and not in the settings
	tried   bool     // this daemon has tried to move the list into the settings
}

func NewSSHTargets(cfg config.Config, logger *slog.Logger) *SSHTargets {
	return &SSHTargets{dir: datadir.Dir(cfg.DataDir), logger: logger, listed: cfg.SSHTargets, ownFile: cfg.SSHTargets == nil}
}

// Allows reports whether this node may push to a target.
func (s *SSHTargets) Allows(entry string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.listed, entry)
}

// Settled makes sure that this node has a list, and returns true. An upgraded node starts
// with the targets that the cluster has at that moment. The list moves into the settings,
// unless it is empty, because a template may own the file.
func (s *SSHTargets) Settled(targets func() []cluster.Target) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listed == nil {
		s.listed = s.load(targets)
	}
	if s.ownFile && !s.tried && len(s.listed) > 0 {
		s.tried = true
		if err := s.moveToSettings(); err != nil {
			s.logger.Warn("the ssh targets of this node are not in its settings yet", "err", err)
		}
	}
	return true
}

// load reads the list from its own file. If there is none, it creates the file with the
// targets of the cluster. A damaged file allows no target.
func (s *SSHTargets) load(targets func() []cluster.Target) []string {
	listed := []string{}
	saved, err := s.dir.ReadSSHTargets()
	switch {
	case err == nil:
		return append(listed, saved...)
	case !errors.Is(err, fs.ErrNotExist):
		s.logger.Warn("this node pushes to no target over ssh until `gatesync targets add` is run on it again", "err", err)
		return listed
	}
	for _, t := range targets() {
		if entry := target.SSHEntry(t.Address, t.RemoteBinary); entry != "" && !slices.Contains(listed, entry) {
			listed = append(listed, entry)
		}
	}
	if err := s.dir.WriteSSHTargets(listed); err != nil {
		s.logger.Warn("the ssh targets of the cluster are allowed until the next start only", "err", err)
	}
	return listed
}

// moveToSettings writes the list into the settings and removes its own file. It keeps a list
// that an operator has written into the settings since the start.
func (s *SSHTargets) moveToSettings() error {
	text, err := smallfile.Read(config.Path(string(s.dir)), smallfile.Settings)
	if err != nil {
		return err
	}
	cfg, err := config.Parse(text)
	if err != nil {
		return err
	}
	if cfg.SSHTargets == nil {
		if err := config.AddSSHTargets(string(s.dir), s.listed); err != nil {
			return err
		}
		s.logger.Info("the ssh targets of this node were added to the settings (ssh_targets)", "targets", s.listed)
	}
	s.ownFile = false
	return atomicfile.Remove(s.dir.SSHTargetsPath())
}

// add allows a target that an operator adds on this node.
func (s *SSHTargets) add(entry string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listed == nil {
		return errors.New("this node is still reading the log of the cluster; try again in a moment")
	}
	if slices.Contains(s.listed, entry) {
		return nil
	}
	longer := append(slices.Clone(s.listed), entry)
	var err error
	if s.ownFile {
		err = s.dir.WriteSSHTargets(longer)
	} else {
		err = config.AddSSHTargets(string(s.dir), []string{entry})
	}
	if err == nil {
		s.listed = longer
	}
	return err
}
