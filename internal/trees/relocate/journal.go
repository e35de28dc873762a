package relocate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// saved is the content of a tree's journal file. A tree that was never moved or copied has none.
type saved struct {
	State
	// Path is the tree's setting. After it has changed, only Places still counts.
	Path string `json:"path"`
	// Home is the directory that the first move has left.
	Home string `json:"home,omitempty"`
	// Root is the tree's directory if Path does not lead there by a link.
	Root string `json:"root,omitempty"`
	// Link is the one that the last move has switched, unless that is Path.
	Link string `json:"link,omitempty"`
	// Covered is true if hooks.switch has mounted another directory at Path. HookBoot is the boot in
	// which it has run last.
	Covered  bool   `json:"covered,omitempty"`
	HookBoot string `json:"hook_boot,omitempty"`
	// Mirrored is the directory that the standby copy stands in for.
	Mirrored string `json:"mirrored,omitempty"`
	// Switch is set from before the gateway's path is switched until the records have followed.
	Switch *pathSwitch `json:"switch,omitempty"`
}

// pathSwitch is everything that is needed to complete or undo a move.
type pathSwitch struct {
	From   string `json:"from"` // where the old directory is after the switch
	To     string `json:"to"`
	Method Method `json:"method"`
	Link   string `json:"link,omitempty"`
	Via    string `json:"via,omitempty"`   // the link that hooks.switch may replace
	Mount  int    `json:"mount,omitempty"` // mountID of the tree's path before the switch

	Shared    bool   `json:"shared,omitempty"` // other nodes use To, so this node joins them
	Immediate bool   `json:"immediate,omitempty"`
	Standby   bool   `json:"standby,omitempty"`
	Why       string `json:"why,omitempty"`
	Remote    bool   `json:"remote,omitempty"` // From is on a file server
	Above     string `json:"above,omitempty"`  // the mount point above From
	Hooked    bool   `json:"hooked,omitempty"` // hooks.switch has succeeded, or the path was switched by hand

	Brought time.Time `json:"brought,omitzero"` // see Place

	Submounts manifest.Subtrees `json:"submounts,omitempty"` // of From
}

// journal keeps the durable state of one tree's moves, and carries out the steps that a kill may
// interrupt. Any goroutine may read it. One at a time may change it.
type journal struct {
	data       datadir.Dir
	tree, path string
	boot       string
	// hook runs hooks.switch for a directory.
	hook         func(ctx context.Context, dir string) error
	requestApply func() error

	now atomic.Pointer[saved] // set by load
}

func (j *journal) file() string { return j.data.Path("trees", j.tree+".places.json") }

// recordsOf returns the record file of a directory that is not the tree's at present.
func (j *journal) recordsOf(dir string) string {
	return j.data.Path("trees", fmt.Sprintf("%s.%.16s.place", j.tree, manifest.DigestOf([]byte(dir)).Short()))
}

func (j *journal) load() error {
	var s saved
	defer j.now.Store(&s)
	if err := datadir.ReadJSON(j.file(), &s); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; it says where tree %s has moved: remove it, and make the tree's path lead to the gateway's files", err, j.tree)
	}
	if s.Path != j.path {
		s = saved{Path: j.path, State: State{Places: s.Places}, Switch: s.Switch}
	}
	return nil
}

// get returns the state. The caller must not change its Places.
func (j *journal) get() saved { return *j.now.Load() }

func (j *journal) update(change func(*saved)) error {
	next := j.get()
	if next.Places = maps.Clone(next.Places); next.Places == nil {
		next.Places = map[string]Place{}
	}
	change(&next)
	if err := datadir.WriteJSON(j.file(), next); err != nil {
		return err
	}
	j.now.Store(&next)
	return nil
}

// updatePlace changes what is known about a directory. It writes nothing if that is no change.
func (j *journal) updatePlace(dir string, change func(*Place)) error {
	was, known := j.get().Places[dir]
	is := was
	change(&is)
	if known && is == was {
		return nil
	}
	return j.update(func(s *saved) { s.Places[dir] = is })
}

// steps returns the steps of a switch. The tree must be closed. recover must follow, whether they succeed or not.
func (j *journal) steps(ctx context.Context, sw pathSwitch) []func() error {
	steps := []func() error{
		func() error { return atomicfile.Remove(j.recordsOf(sw.From)) },
		func() error { return worktree.CopyRecords(j.data.Records(j.tree), j.recordsOf(sw.From)) },
		func() error { return j.update(func(s *saved) { s.Switch = &sw }) },
	}
	switch {
	case sw.Hooked:
	case sw.Method == ByHook:
		steps = append(steps, func() error { return j.runHook(ctx) })
	default:
		steps = append(steps, sw.makeLink, sw.placeLink)
	}
	return append(steps, j.completion(sw)...)
}

// runHook switches by hook. After a failure the switch is given up.
func (j *journal) runHook(ctx context.Context) error {
	sw := *j.get().Switch
	if err := j.hook(ctx, sw.To); err != nil {
		return errors.Join(err, j.update(func(s *saved) { s.Switch = nil }))
	}
	sw.Hooked = true
	return j.update(func(s *saved) { s.Switch = &sw })
}

// completion returns the steps after the gateway's path was switched. Each can be repeated.
func (j *journal) completion(sw pathSwitch) []func() error {
	return []func() error{
		func() error {
			if sw.Shared { // empty records make this node a joiner there
				return atomicfile.Remove(j.recordsOf(sw.To))
			}
			return nil
		},
		func() error { return worktree.CopyRecords(j.recordsOf(sw.To), j.data.Records(j.tree)) },
		j.requestApply,
		func() error { return j.update(func(s *saved) { s.arrive(sw, j.boot) }) },
	}
}

// arrive records a complete switch.
func (s *saved) arrive(sw pathSwitch, boot string) {
	now, path := time.Now(), Resolve(s.Path)
	left := PlaceLeft(now, sw.Immediate)
	left.Brought, left.Remote, left.Mount, left.Submounts = sw.Brought, sw.Remote || sw.Submounts != "", sw.Above, sw.Submounts
	s.Places[sw.From] = left
	delete(s.Places, sw.To)
	s.Mirrored = sw.To
	s.State = State{Directory: sw.To, Previous: sw.From, Since: now, Why: sw.Why, Standby: sw.Standby, Places: s.Places}
	s.Home, s.Switch, s.Root, s.Link, s.HookBoot = cmp.Or(s.Home, sw.From), nil, "", "", ""
	if sw.Method == ByHook {
		s.HookBoot, s.Covered = boot, s.Covered || mountID(path) != sw.Mount
	} else if sw.Hooked {
		s.Covered = false
	}
	if path != sw.To {
		s.Root = sw.To
	}
	if sw.Link != resolveParent(s.Path) {
		s.Link = sw.Link
	}
	if sw.Via != "" && Resolve(sw.Via) == sw.To {
		s.Link = sw.Via
	}
}

// recover completes a switch after which the gateway reads the new directory, and undoes any other one.
// It touches neither directory. The tree must be closed.
func (j *journal) recover(ctx context.Context) error {
	sw := j.get().Switch
	if sw == nil {
		return nil
	}
	switched := sw.Hooked
	switch {
	case switched:
	case sw.Method != ByHook:
		var err error
		if switched, err = sw.settleLink(); err != nil {
			return err
		}
	default: // it is unknown whether the hook has run, and an earlier run may have covered the path
		switched = j.runHook(ctx) == nil
		if !switched && sw.Mount != 0 && j.get().Root == "" && bindSource(Resolve(j.path)) == sw.To {
			switched = true
		}
	}
	if !switched {
		return j.update(func(s *saved) { s.Switch = nil })
	}
	return runSteps(j.completion(*sw))
}

func runSteps(steps []func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
