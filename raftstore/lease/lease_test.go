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
		"withheld":         {[]*pb.Lock{held(unknownHolder, 0), own}, false},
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

func TestWithholdStopsOnlyNewRuns(t *testing.T) {
	const take, renew = pb.PutLock_TAKE, pb.PutLock_RENEW
	mark := held(expiredHolder, 0)
	for name, c := range map[string]struct {
		action     pb.PutLock_Action
		asked, now *pb.Lock
		want       string
	}{
		"a free lock":             {take, held("a", 1), nil, unknownHolder},
		"an expired lock":         {take, held("a", 1), mark, unknownHolder},
		"the lock of another run": {take, held("a", 1), held("b", 1), "b"},
		"a repeated request":      {take, held("a", 2), held("a", 1), ""},
		"a renewal":               {renew, held("a", 2), held("a", 1), ""},
		"a renewal that is late":  {renew, held("a", 2), nil, ""},
		"the mark of an expiry":   {take, mark, held("a", 1), ""},
	} {
		if got := Withhold(&pb.PutLock{Action: c.action, Lock: c.asked}, c.now).GetHolder(); got != c.want {
			t.Errorf("%s: the answer has the holder %q, want %q", name, got, c.want)
		}
	}
}
