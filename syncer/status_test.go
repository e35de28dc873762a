package syncer

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/syncer/loop"
)

func TestTheLastStatusStandsInForABusyLoop(t *testing.T) {
	b := newBox(t, newHub(), "a").start()
	b.write("f", "x")
	b.settle()
	before, err := b.s.Status(ctxOf(t))
	if err != nil || before.Loop.Revision == 0 {
		t.Fatalf("revision %d, %v", before.Loop.Revision, err)
	}
	busy, free := make(chan struct{}), make(chan struct{})
	defer close(free)
	b.s.inbox.call(func(*loop.Loop) { close(busy); <-free })
	<-busy
	over, cancel := context.WithCancel(ctxOf(t))
	cancel()

	st, err := b.s.StatusOrLast(over)
	told := slices.ContainsFunc(st.Warnings, func(w string) bool { return strings.Contains(w, "it is busy") })
	if err != nil || st.Loop.Revision != before.Loop.Revision || !told {
		t.Errorf("revision %d with the warnings %q, %v", st.Loop.Revision, st.Warnings, err)
	}
	if st.Loop.Entries != 1 {
		t.Errorf("%d entries, want 1", st.Loop.Entries)
	}
	b.s.lastStatus.Store(&cachedStatus{before, time.Now().Add(-2 * statusCacheTTL)})
	if _, err := b.s.StatusOrLast(over); !errors.Is(err, context.Canceled) {
		t.Errorf("a loop that has not answered for long: %v", err)
	}
}
