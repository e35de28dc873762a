package ready

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// arriving is a node that has just started in a cluster at revision 9.
type arriving struct {
	Evidence
	tree    *TreeEvidence
	cutOff  bool
	now     time.Time
	history *History
	state   State
}

func newArriving() *arriving {
	a := &arriving{now: time.Unix(1000, 0)}
	a.history = NewHistory(a.now)
	a.Plain = Facts{Limit: 30 * time.Second, Policy: config.WithoutQuorumServe, Others: LeaderElsewhere}
	a.Joined = true
	a.Newest = 9
	a.Trees = []TreeEvidence{{Name: "nginx", Entries: 3, Floor: 4, Loaded: 9, Status: loop.Status{Applied: 9, Entries: 3}}}
	a.tree = &a.Trees[0]
	return a
}

func (a *arriving) staysAt(rev manifest.Revision, cause planner.Cause) {
	a.tree.Status.Applied = rev
	a.tree.Stays = true
	a.tree.Waits = planner.Waits{{Stage: planner.Place, Cause: cause, From: rev + 1}}
}

func (a *arriving) hears(rev manifest.Revision) {
	a.Plain.Gateways = []Gateway{{Loaded: map[string]manifest.Revision{"nginx": rev}}}
}

// readyAfter decides once a second, and returns the last verdict.
func (a *arriving) readyAfter(seconds int) bool {
	var v Verdict
	for range seconds {
		a.now = a.now.Add(time.Second)
		if !a.cutOff {
			a.history.Told(a.Newest, a.now)
		}
		a.state, v = Decide(a.now, a.state, a.history.Facts(a.now, a.Evidence))
	}
	return len(v.Unready) == 0
}

func TestAGatewayThatKeepsARemovedFileStaysReady(t *testing.T) {
	for name, c := range map[string]struct {
		keeps, isReady bool
		failing        []loop.Trouble
	}{
		"it keeps the file":         {keeps: true, isReady: true},
		"it is only late":           {},
		"it also cannot write more": {keeps: true, failing: []loop.Trouble{{Path: "other.war"}}},
	} {
		a := newArriving()
		a.readyAfter(5)

		a.Newest++
		a.tree.KeepsRemoved, a.tree.Status.Failing = c.keeps, c.failing
		if got := a.readyAfter(120); got != c.isReady {
			t.Errorf("%s: the node is ready: %t, want %t", name, got, c.isReady)
		}
	}
}

func TestArrival(t *testing.T) {
	type verdicts struct{ atOnce, besideBetter, alone bool }
	always, lastResort := verdicts{true, true, true}, verdicts{alone: true}
	for name, c := range map[string]struct {
		change func(*arriving)
		want   verdicts
	}{
		"it has all":               {func(*arriving) {}, always},
		"an operator pins it":      {func(a *arriving) { a.staysAt(4, planner.ByPin) }, always},
		"it awaits its turn":       {func(a *arriving) { a.staysAt(4, planner.ByRollout) }, always},
		"its check refuses":        {func(a *arriving) { a.staysAt(4, planner.ByCheck) }, lastResort},
		"it lacks content":         {func(a *arriving) { a.staysAt(4, planner.ByContent) }, lastResort},
		"the gateway is behind":    {func(a *arriving) { a.tree.Loaded = 4 }, lastResort},
		"its own files are unseen": {func(a *arriving) { a.tree.Joining = true }, lastResort},
		"it refuses its first files": {func(a *arriving) {
			a.staysAt(1, planner.ByCheck)
			a.tree.Status.Entries = 0
		}, verdicts{}},
	} {
		a := newArriving()
		c.change(a)

		got := verdicts{atOnce: a.readyAfter(1), alone: a.readyAfter(10)}
		a.hears(9)
		got.besideBetter = a.readyAfter(1)
		if got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestAReturningNodeIsNotReadyBeforeTheLeaderCanGiveItATurn(t *testing.T) {
	for _, rolloutEnds := range []bool{false, true} {
		a := newArriving()
		a.staysAt(4, planner.ByRollout)
		a.tree.AwaitsTurn = true
		a.hears(9)
		if a.readyAfter(3) {
			t.Error("it is ready before the leader must have heard of it")
		}

		if rolloutEnds {
			*a.tree = TreeEvidence{Name: "nginx", Entries: 3, Loaded: 4, Status: loop.Status{Applied: 9, Entries: 3}}
		}
		if ready := a.readyAfter(5); ready == rolloutEnds {
			t.Errorf("the rollout ends: %t; it is ready without the release: %t", rolloutEnds, ready)
		}
	}
}

func TestARefusalCountsAgainAfterAnAbsence(t *testing.T) {
	a := newArriving()
	a.readyAfter(1)
	a.Newest = 12
	a.hears(12)
	a.staysAt(9, planner.ByCheck)
	if !a.readyAfter(60) {
		t.Error("a refusal takes a node out that has arrived")
	}

	a.cutOff = true
	a.readyAfter(60)
	a.cutOff = false
	if a.readyAfter(60) {
		t.Error("it returns with old files")
	}
}

func TestLaterWritesDoNotDelayAnArrival(t *testing.T) {
	a := newArriving()
	a.tree.Loaded = 4
	a.readyAfter(1)

	a.Newest = 12
	a.hears(12)
	a.tree.Loaded = 9
	if !a.readyAfter(1) {
		t.Error("it has what the cluster had at its start, and is not ready")
	}
}

func TestGatewaysThatLackDifferentTreesBothServe(t *testing.T) {
	a := newArriving()
	certs := *a.tree
	certs.Name = "certs"
	a.tree.Loaded = 4
	a.Trees = append(a.Trees, certs)
	a.Plain.Gateways = []Gateway{{Loaded: map[string]manifest.Revision{"nginx": 9, "certs": 4}}}
	if !a.readyAfter(10) {
		t.Error("it gives way to a gateway that would give way to it")
	}
}

func TestOnlyANodeThatHadFilesServesWithoutAQuorum(t *testing.T) {
	for floor, want := range map[manifest.Revision]bool{0: false, 4: true} {
		a := newArriving()
		a.cutOff = true
		a.Plain.Policy = config.WithoutQuorumAlways
		a.Plain.Others = MajorityPossible
		*a.tree = TreeEvidence{Name: "nginx", Floor: floor, Status: loop.Status{Starting: true}}
		if got := a.readyAfter(60); got != want {
			t.Errorf("with revision %d on the disk, ready is %t", floor, got)
		}
	}
}

func TestANewInstallationArrivesAgain(t *testing.T) {
	a := newArriving()
	a.hears(9)
	a.readyAfter(5)

	a.tree.Status.Filled = a.now
	a.readyAfter(1) // the gateway is not asked until the node arrives again
	a.tree.Loaded = 0
	if a.readyAfter(30) {
		t.Error("it is ready before its gateway has loaded the files")
	}

	a.tree.Loaded = 9
	if !a.readyAfter(1) {
		t.Error("it is not ready with the files")
	}
}

func TestAJoinerAwaitsItsFirstPollBesideAFounderThatCannotTellYet(t *testing.T) {
	a := newArriving()
	a.tree.Loaded, a.tree.AwaitsPoll = 0, true
	a.Plain.Gateways = []Gateway{{Applied: map[string]manifest.Revision{"nginx": 9}, Loaded: map[string]manifest.Revision{"nginx": 0}}}
	if a.readyAfter(14) {
		t.Error("it is ready before its gateway has loaded the files")
	}

	a.Plain.Gateways = nil
	if !a.readyAfter(1) {
		t.Error("it is not ready as the last gateway")
	}
}
