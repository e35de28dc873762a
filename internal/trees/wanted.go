package trees

import (
	"reflect"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// Want sets the trees that this node is to have, and takes all others out of the Set.
func (s *Set) Want(wanted []config.Tree) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.ContainsFunc(wanted, func(t config.Tree) bool { return !has(s.wanted, t.Name) }) {
		s.begun = time.Now()
	}
	for _, t := range s.wanted {
		if !has(wanted, t.Name) {
			s.drop(t.Name)
			delete(s.failures, t.Name)
		}
	}
	if !reflect.DeepEqual(s.wanted, wanted) {
		s.wanted = wanted
		s.changed.Send()
	}
	s.updateWhole()
}

// Wanted returns the settings of the trees that this node is to have, open or not. The caller must not change them.
func (s *Set) Wanted() []config.Tree {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.wanted
}

// Changed returns a channel that is closed at the next change of Wanted.
func (s *Set) Changed() <-chan struct{} { return s.changed.Next() }

// Fail notes why a tree could not be opened, and takes its closed predecessor out of the Set.
func (s *Set) Fail(name string, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures[name] = why
	s.drop(name)
	s.updateWhole()
}

// Failure returns why a tree could not be opened, or nil.
func (s *Set) Failure(name string) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.failures[name]
}

// drop takes a tree out. The caller holds mu.
func (s *Set) drop(name string) {
	if t, ok := Find(s.list, name); ok {
		s.list = slices.DeleteFunc(s.list, func(other *Tree) bool { return other == t })
		t.job.drop()
		close(t.replaced)
	}
}

// updateWhole closes or renews the channel of Opened. The caller holds mu.
func (s *Set) updateWhole() {
	switch complete, was := len(s.list) == len(s.wanted), await.IsClosed(s.whole); {
	case complete && !was:
		close(s.whole)
	case !complete && was:
		s.whole = make(chan struct{})
	}
}

func (s *Set) names() []string {
	return lists.Map(s.Wanted(), func(t config.Tree) string { return t.Name })
}

// openDeadline returns until when commands wait for trees that are not open yet.
func (s *Set) openDeadline() time.Time {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.begun.Add(openTimeout)
}

func has(trees []config.Tree, name string) bool {
	return slices.ContainsFunc(trees, func(t config.Tree) bool { return t.Name == name })
}
