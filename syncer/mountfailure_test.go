package syncer

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

func TestFailureConcernsOnlyTheDirectoryThatWasLeft(t *testing.T) {
	for name, test := range map[string]struct {
		beside, logged string // the nonce of the other node
		sawBefore      bool
		failed, may    bool
	}{
		"it has failed over":           {beside: "1-standby", logged: "2-standby-failed-5", failed: true},
		"the backup lacks its nonce":   {logged: "2-standby-failed-5", sawBefore: true, failed: true},
		"it had another directory":     {logged: "2-standby-failed-5"},
		"it has come from another one": {beside: "2-failed-5", logged: "2-failed-5"},
		"it has come, and moved on":    {beside: "2-failed-5", logged: "3-failed-5"},
		"it has come, and failed over": {beside: "2-failed-5", logged: "3-failed-10", failed: true},
		"it has come, and gone back":   {beside: "3-failed-10", logged: "4-failed-5"},
		"it is silent, and has a copy": {beside: "1-standby", logged: "1-standby", may: true},
		"it is silent, and has none":   {beside: "1", logged: "1"},
	} {
		mine := cluster.MountReport{Node: "a", Nonce: "earlier"}
		if test.sawBefore {
			mine.Sees = []cluster.NodeNonce{{Node: "b", Nonce: "1-standby"}}
		}
		v := mountView{
			self: "a", nonce: "present", found: map[cluster.NodeID]string{},
			shares: cluster.Shares{Sightings: []cluster.MountReport{mine, {Node: "b", Nonce: test.logged}}},
			member: func(cluster.NodeID) bool { return true }, name: func(id cluster.NodeID) string { return string(id) },
		}
		if test.beside != "" {
			v.found["b"] = test.beside
		}
		v.formerMates = v.matesOfLastRun()
		if got := v.decide(); got.failed != test.failed || got.mayHaveFailed != test.may {
			t.Errorf("%s: failed %v, may have failed %v", name, got.failed, got.mayHaveFailed)
		}
	}
}

func TestOnlyANewFailoverDropsTheMatesOfTheLastRun(t *testing.T) {
	nonce := func(random string, failover int64) string {
		return random + (&Config{HasStandby: true, LeftFailed: time.Unix(failover, 0)}).nonceSuffix()
	}
	mine := cluster.MountReport{Node: "a", Nonce: nonce("1", 5), Sees: []cluster.NodeNonce{{Node: "b", Nonce: "1"}}}
	for present, want := range map[string]int{nonce("2", 5): 1, nonce("2", 6): 0} {
		v := mountView{self: "a", nonce: present, shares: cluster.Shares{Sightings: []cluster.MountReport{mine}}}
		if got := v.matesOfLastRun(); len(got) != want {
			t.Errorf("%s: mates %v, want %d", present, got, want)
		}
	}
}

func TestMateThatRemovesItsNonceReportsNoOldFailure(t *testing.T) {
	v := mountView{
		self: "a", nonce: "1", formerMates: []cluster.NodeNonce{{Node: "b", Nonce: "1"}}, found: map[cluster.NodeID]string{"b": "2-failed-5"},
		shares: cluster.Shares{Sightings: []cluster.MountReport{{Node: "a", Nonce: "1"}, {Node: "b", Nonce: "3-failed-5"}}},
	}
	v.formerMates = v.matesOfLastRun()
	clear(v.found)
	if failed, _ := v.failure(nil, nil); failed {
		t.Error("an ordinary move counts as a failure")
	}
}
