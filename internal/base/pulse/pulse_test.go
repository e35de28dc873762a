package pulse_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/pulse"
)

func TestLoopsThatStandStill(t *testing.T) {
	var b pulse.Board
	in := func(d time.Duration) string { return fmt.Sprint(b.Stuck(time.Now().Add(d))) }
	tree, done := b.Watch(t.Context(), "tree server")
	scanner, scanned := pulse.Part(tree, "scanner")
	if got := in(24 * time.Hour); got != "[]" {
		t.Errorf("loops that rest are stuck: %s", got)
	}
	pulse.Busy(scanner, pulse.Short)
	pulse.Busy(tree, pulse.Long)
	if got := in(pulse.Short - time.Second); got != "[]" {
		t.Errorf("within its time: %s", got)
	}
	if got := in(pulse.Short + time.Second); got != "[tree server: scanner has been stuck for 2m1s]" {
		t.Errorf("after its time: %s", got)
	}
	pulse.Idle(scanner)
	if got := in(pulse.Long + time.Second); got != "[tree server has been stuck for 1h0m1s]" {
		t.Errorf("one goes on: %s", got)
	}
	pulse.Busy(scanner, 0)
	scanned()
	done()
	if got := in(24 * time.Hour); got != "[]" {
		t.Errorf("loops that have ended are stuck: %s", got)
	}
	if _, ended := (*pulse.Board)(nil).Watch(t.Context(), "x"); ended == nil {
		t.Error("a loop needs a board")
	}
	pulse.Busy(t.Context(), 0) // a loop without a board
	if _, done := pulse.Part(t.Context(), "x"); done == nil {
		t.Error("a part needs a board")
	}
}
