package raftstore

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// announcementLog collects what an announcer sends, as "member term/prev/commit".
type announcementLog struct {
	mu   sync.Mutex
	list []string
	gate chan struct{} // if it is set, each request waits for a value
}

func (s *announcementLog) send(id raft.ServerID, _ raft.ServerAddress, r *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) error {
	if s.gate != nil {
		<-s.gate
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, fmt.Sprintf("%s %d/%d/%d", id, r.Term, r.PrevLogEntry, r.LeaderCommitIndex))
	return nil
}

func entries(term, last, knows uint64) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{Term: term, LeaderCommitIndex: knows, Entries: []*raft.Log{{Index: last, Term: term}}}
}

func TestAnnouncerSaysOnlyWhatTheMemberCanKnow(t *testing.T) {
	for _, c := range []struct {
		name string
		do   func(*announcer)
		want []string
	}{
		{"it has the entry", func(a *announcer) { a.stored("b", "b", entries(2, 7, 6)); a.committed(7, 2) }, []string{"b 2/7/7"}},
		{"it gets the entry later", func(a *announcer) {
			a.stored("b", "b", entries(2, 6, 5))
			a.committed(7, 2)
			a.stored("b", "b", entries(2, 7, 6))
		}, []string{"b 2/7/7"}},
		{"it never gets the entry", func(a *announcer) { a.stored("b", "b", entries(2, 6, 5)); a.committed(7, 2) }, nil},
		{"it knows already", func(a *announcer) { a.stored("b", "b", entries(2, 8, 7)); a.committed(7, 2) }, nil},
		{"its entries may be those of a leader that has lost", func(a *announcer) { a.stored("b", "b", entries(2, 9, 5)); a.committed(7, 4) }, nil},
		{"an old commit after a new one", func(a *announcer) {
			a.committed(7, 4)
			a.committed(8, 2)
			a.stored("b", "b", entries(4, 9, 5))
		}, []string{"b 4/9/7"}},
	} {
		s := &announcementLog{}
		a := &announcer{send: s.send, members: map[raft.ServerID]*memberProgress{}}
		c.do(a)
		a.running.Close()
		if !slices.Equal(s.list, c.want) {
			t.Errorf("%s: told %q, want %q", c.name, s.list, c.want)
		}
	}
}

// A member that does not answer costs one request, and then learns the newest.
func TestAnnouncerAsksAMemberOneThingAtATime(t *testing.T) {
	s := &announcementLog{gate: make(chan struct{})}
	a := &announcer{send: s.send, members: map[raft.ServerID]*memberProgress{}}
	a.stored("b", "b", entries(2, 9, 0))
	for i := range uint64(9) {
		a.committed(i+1, 2)
	}
	s.gate <- struct{}{}
	s.gate <- struct{}{}
	a.running.Close()
	if want := []string{"b 2/9/1", "b 2/9/9"}; !slices.Equal(s.list, want) {
		t.Errorf("told %q, want %q", s.list, want)
	}
}
