package lease

import (
	"testing"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func held(holder string, renewals uint64) *pb.Lock {
	return &pb.Lock{Name: "job", Holder: holder, Renewals: renewals}
}

func TestALockExpiresThirtySecondsAfterItsLastRenewal(t *testing.T) {
	var w Watch
	for _, step := range []struct {
		at   time.Duration
		lock *pb.Lock
		want string
	}{
		{0, held("a", 1), ""},
		{40 * time.Second, held("a", 2), ""},
		{70*time.Second - 1, held("a", 2), ""},
		{70 * time.Second, held("a", 2), "TAKE"},
		{71 * time.Second, held(expiredHolder, 0), ""},
		{76 * time.Second, held(expiredHolder, 0), "RELEASE"},
	} {
		got := ""
		for _, req := range w.Due([]*pb.Lock{step.lock}, time.Unix(0, 0).Add(step.at)) {
			got += req.GetAction().String()
		}
		if got != step.want {
			t.Errorf("at %s: %q, want %q", step.at, got, step.want)
		}
	}
}

func TestOnlyALivingHolderCountsAsUse(t *testing.T) {
	mark, own := held(expiredHolder, 0), held("own", 1)
	for name, c := range map[string]struct {
		states []*pb.Lock
		want   bool
	}{
		"free":             {[]*pb.Lock{own}, false},
		"expired":          {[]*pb.Lock{held("a", 1), held("a", 1), mark, own}, false},
		"renewed":          {[]*pb.Lock{held("a", 1), held("a", 2)}, true},
		"released":         {[]*pb.Lock{held("a", 1), own}, true},
		"taken by another": {[]*pb.Lock{held("a", 1), mark, held("b", 1)}, true},
	} {
		l := New("job", "own", "gw1")
		for _, state := range c.states {
			l.Answered(state, time.Unix(0, 0))
		}
		if l.WasInUse() != c.want {
			t.Errorf("%s: WasInUse is %t", name, !c.want)
		}
	}
}
