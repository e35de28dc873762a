package gateway

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestTrialWaitsForACorrectionOnItsWayToTheLog(t *testing.T) {
	p, main, _ := twoTrees(append(by("me", 2), by("other", 3)...), nil)
	r := triedBy("me", 2, manifest.RolloutRunning)
	r.Newest, r.Rules.AuthorFirst = 3, true
	main.Log.Rollout, main.Disk.Changing = r, true
	p.Offer(main, &Offer{})
	if got := p.passDelay(main, 2, false); got != regroupTimeout {
		t.Errorf("an admitted edit delays the pass by %s", got)
	}
	main.Pin = Wait{Cause: ByDeployment}
	if got := p.passDelay(main, 2, false); got != restTimeout {
		t.Errorf("an edit that waits itself delays the pass by %s", got)
	}
}

func TestGatewayYieldsUntilItsDiskHasTheTakeBack(t *testing.T) {
	now := time.Unix(1, 0)
	p, main, _ := twoTrees([]manifest.Commit{{Revision: 9, TakesBack: 8}}, nil)
	if main.Disk.Revision = 8; p.yields(now, main, &Plan{}).Lasts() {
		t.Error("a gateway whose trial has not moved waits")
	}
	if main.movedAt = now; !p.yields(now, main, &Plan{}).Lasts() {
		t.Error("the gateway loads the change that has failed on another")
	}
	main.Log.Rollout = &manifest.Rollout{Base: 9, Newest: 10, Staying: []manifest.ReleasedNode{{Node: "me", UpTo: 8}}}
	if !p.yields(now, main, &Plan{}).Lasts() {
		t.Error("the gateway loads that change while its disk stays behind the take-back")
	}
	main.Since = func(manifest.Revision) ([]manifest.Commit, bool) { return nil, true }
	if main.Disk.Revision = 9; p.yields(now, main, &Plan{}).Lasts() {
		t.Error("the gateway does not load the take-back")
	}
}

func TestGatewayPausesOnlyWhileItsTrialMayMove(t *testing.T) {
	for waited, pauses := range map[time.Duration]bool{time.Second: false, 10 * time.Second: true, writerTimeout: false} {
		now := time.Unix(100, 0)
		p, main, _ := twoTrees(by("me", 2), nil)
		main.Log.Rollout, main.trialBegan = triedBy("me", 2, manifest.RolloutRunning), now.Add(-waited)
		main.Log.Rollout.Rules.AuthorFirst, p.writer = true, Wait{Cause: ByWriter}
		p.yields(now, main, &Plan{})
		p.writer = Wait{}
		if got := p.yields(now.Add(time.Second), main, &Plan{}).Lasts(); got != pauses {
			t.Errorf("after a wait of %s, the gateway pauses: %t", waited, got)
		}
		if p.yields(now.Add(reportTimeout), main, &Plan{}).Lasts() {
			t.Errorf("after a wait of %s, the gateway does not try a change that has stayed with it", waited)
		}
	}
}
