package syncer

import (
	"context"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// ApproveDeletions approves the held deletions or restored files of exactly these paths, and returns how many of them
// still waited for a decision. The revisions that delete them get the reason as their message,
// until ForgetReasons is called.
func (s *Syncer) ApproveDeletions(ctx context.Context, paths []manifest.Path, reason string) (int, error) {
	s.approver.Store(nil)
	for _, p := range paths {
		s.reasons.Store(p, reason)
	}
	return s.postRuling(ctx, loop.Ruling{Verb: loop.Approve, Paths: paths, OnlyDeletions: true})
}

// NameApprover says who gives the next approval. The revisions that it releases name that person.
func (s *Syncer) NameApprover(person string) { s.approver.Store(&person) }

// namedCopy is the content of a saved copy, and the person who has put it back.
type namedCopy struct {
	content manifest.Entry
	person  string
}

// NameRestorer says who puts a saved copy back. The revision that commits its content names that person.
func (s *Syncer) NameRestorer(p manifest.Path, content manifest.Entry, person string) {
	s.restorers.Store(p, namedCopy{content, person})
}

// restorerOf returns the person who has made a change by putting a saved copy back, or "".
func (s *Syncer) restorerOf(c manifest.Change) string {
	stored, _ := s.restorers.Load(c.Path)
	named, isNamed := stored.(namedCopy)
	if isNamed && !named.content.SameContent(c.New) { // that is a later edit
		s.restorers.Delete(c.Path)
		return ""
	}
	return named.person
}

// ForgetReasons drops the reasons that ApproveDeletions was given.
func (s *Syncer) ForgetReasons() { s.reasons.Clear() }

// deletionReason returns the reason of the first change that has one, or "".
func (s *Syncer) deletionReason(changes []manifest.Change) string {
	for _, c := range changes {
		if reason, ok := s.reasons.Load(c.Path); ok && reason != "" {
			return reason.(string)
		}
		if person := s.restorerOf(c); person != "" {
			return "a saved copy, used by " + person
		}
	}
	return ""
}
