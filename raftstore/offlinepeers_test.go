package raftstore

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestWhatEndsTheWaitForAnAbsentMember(t *testing.T) {
	const term, outage = 7, time.Hour + redialInterval/4
	away := dialError{errUnreachable}
	for name, c := range map[string]struct {
		answer  error // after the outage
		deposed bool
		then    func(a *offlinePeers, stop chan struct{})
		late    time.Duration
	}{
		"it is back and says so": {then: func(a *offlinePeers, _ chan struct{}) { a.news.Send() }},
		"it is back":             {late: redialInterval * 3 / 4},
		"the request breaks off": {answer: io.EOF, late: redialInterval * 3 / 4},
		"another node leads":     {answer: away, deposed: true, late: redialInterval * 3 / 4},
		"the leader hands over":  {answer: away, then: func(a *offlinePeers, _ chan struct{}) { a.release(term) }},
		"the log closes":         {answer: away, then: func(_ *offlinePeers, stop chan struct{}) { close(stop) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				end, stop := time.Now().Add(outage), make(chan struct{})
				a := &offlinePeers{stop: stop, leads: func(raft.ServerID, uint64) bool { return !c.deposed || time.Now().Before(end) }}
				a.release(term - 1)
				if c.then != nil {
					time.AfterFunc(outage, func() { c.then(a, stop) })
				}
				err := a.deliver("n-2", term, func() error {
					if time.Now().Before(end) {
						return away
					}
					return c.answer
				})
				if late := time.Since(end); !errors.Is(err, c.answer) || late != c.late {
					t.Errorf("%v after %v, want %v after %v", err, late, c.answer, c.late)
				}
			})
		})
	}
}

// withAbsentee returns the leader of a cluster with one member that has never started.
func withAbsentee(c *testCluster) *Store {
	leader := c.found(1)[0]
	c.do(leader, putMember("n-2", 0))
	c.must(leader.AddNonVoter(c.ctx(), "n-2"))
	return leader
}

func TestRequestReachesAMemberThatStartsLater(t *testing.T) {
	c := newTestCluster(t)
	leader := withAbsentee(c)
	term := leader.raft.CurrentTerm()
	send := func(after uint64) error {
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n-1"), Addr: []byte("n-1")}
		r := &raft.AppendEntriesRequest{RPCHeader: header, Term: term, PrevLogEntry: after, PrevLogTerm: after}
		return leader.transport.AppendEntries("n-2", "n-2", r, new(raft.AppendEntriesResponse))
	}
	answered := make(chan error, 1)
	go func() { answered <- send(1) }()
	if send(0) == nil {
		t.Error("a heartbeat was answered by nobody")
	}
	c.mkdir(leader, "missed")
	back := c.open("n-2")
	leader.Redial()
	c.must(<-answered)
	c.agree(leader, back)
}

func TestNothingIsKeptForAnEarlierTermOrMember(t *testing.T) {
	c := newTestCluster(t)
	leader := withAbsentee(c)
	term, leads := leader.raft.CurrentTerm(), leader.transport.leads
	if !leads("n-2", term) || leads("n-2", term-1) {
		t.Error("it has to lead in its term, and in no other")
	}
	c.must(leader.Remove(c.ctx(), "n-2"))
	if leads("n-2", term) {
		t.Error("it leads a member that was removed")
	}
}

func TestWritesGoOnAfterHandingOverToAnAbsentMember(t *testing.T) {
	c := newTestCluster(t)
	leader := withAbsentee(c)
	c.mkdir(leader, "missed")
	for _, name := range []string{"a", "b"} { // Raft has room for one such wish
		if err := leader.transferTo("n-2"); err == nil || !strings.Contains(err.Error(), "timeout") {
			t.Fatalf("Raft has not waited for the member: %v", err)
		}
		c.mkdir(leader, name)
	}
}
