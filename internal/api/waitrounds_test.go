package api

import (
	"testing"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestWaitReportsOnlyHoldsThatLast(t *testing.T) {
	met, held := time.Now(), &pb.TreeState{HeldWhat: "a"}
	for name, c := range map[string]struct {
		own, other *pb.TreeState
		holds      holds
		want       time.Duration
	}{
		"an old hold":         {own: held},
		"an accident":         {own: held, holds: holds{changed: met}, want: holdNewsTimeout},
		"files come for ever": {own: held, holds: holds{reviewing: true}, want: reviewTimeout},
		"deletions on two":    {own: held, other: held, want: agreementTimeout},
		"a hold elsewhere":    {other: held, want: holdNewsTimeout},
		"half a pair":         {other: &pb.TreeState{HeldWhat: "a", HeldHalves: 1}, want: pairTimeout},
		"a stopped gateway":   {own: &pb.TreeState{HeldWhat: "a", HeldUntried: 1}, want: holdNewsTimeout},
		"a running reload":    {own: &pb.TreeState{HeldWhat: "a", HeldUntried: 1, Health: &pb.TreeHealth{Busy: true}}, want: reviewTimeout},
	} {
		c.holds.addMember([]*pb.TreeState{c.own}, true)
		c.holds.addMember([]*pb.TreeState{c.other}, false)
		took := time.Duration(0)
		for c.holds.mayEnd(met, met.Add(took)) {
			took += time.Second
		}
		if took != c.want {
			t.Errorf("%s: waits for %s, want %s", name, took, c.want)
		}
	}
}
