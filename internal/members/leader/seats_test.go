package leader

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

func TestNextReseating(t *testing.T) {
	for _, c := range []struct {
		members string
		seats   int
		in, out cluster.NodeID
	}{
		{"V1 V2 V3 o4", 3, "", ""},
		{"V1 V2 V3 o4", 4, "o4", ""},
		{"V1 V2 V3 o4", 0, "o4", ""},
		{"V1 V2 V3 h4 u5", 7, "", ""},
		{"V1 V2 S3 o4", 3, "", ""},
		{"V1 V2 D3 h4 u5 o6", 3, "o6", ""},
		{"V1 D2 D3 o4", 3, "", ""},
		{"V1 V2 X3 o4", 3, "o4", ""},
		{"V1 V2 X3 r4 o5", 4, "", ""},
		{"V1 V2 X3 x4 o5", 4, "o5", ""},
		{"V1 V2 V3 x4 o5", 4, "", ""},
		{"V1 V2 V3 d4", 4, "", ""},
		{"V1 V2 V3 d4 r5", 4, "", "d4"},
		{"V1 V2 V3 d4- r5", 4, "", ""},
		{"V1 V2 V3 r4 r5", 3, "", ""},
		{"V1@a V2@a V3@b o4@a o5@c", 4, "o5", ""},
		{"V1@a V2@a V3@b r4@a o5@c", 4, "o5", "r4"},
		{"V1@a V2@a V3@b r4-@a o5@c", 4, "", ""},
		{"V1@a V2@b V3@c r4@a o5@c", 4, "", ""},
	} {
		got, ok := NextReseating(standings(c.members), Policy{Reap: time.Minute, Seats: c.seats})
		if got.In != c.in || got.Out != c.out || ok != (c.in != "" || c.out != "") {
			t.Errorf("%s with %d seats: %+v, %v; want %q in and %q out", c.members, c.seats, got, ok, c.in, c.out)
		}
	}
}

func TestAStopWaitsOnlyIfThatHelps(t *testing.T) {
	for members, want := range map[string]bool{
		"X1":          false,
		"X1 V2 V3":    false,
		"X1 V2 V3 r4": true,
		"X1 V2 V3 l4": false,
		"X1 V2 S3 l4": true, // the quorum depends on it
		"X1 V2 S3 h4": false,
		"X1 S2 S3 r4": false,
		"X1 r2-":      false,
		"X1+ r2":      false,
	} {
		if got := neededForSteps(standings(members), "X1", Policy{Reap: time.Minute}); got != want {
			t.Errorf("%s: %v, want %v", members, got, want)
		}
	}
}

func TestARestartCostsNoVoteOfAnEvenNumber(t *testing.T) {
	for members, want := range map[string]bool{
		"X1 V2":       false, // a pair needs only one vote
		"X1 V2 V3 V4": true,
		"X1 V2 r3":    false,
		"X1 V2 V3 S4": false,
		"X1 V2 V3":    false,
	} {
		if got := keepsVote(standings(members), "X1"); got != want {
			t.Errorf("%s: %v, want %v", members, got, want)
		}
	}
}
