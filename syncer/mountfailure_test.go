package syncer

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

func TestFailureConcernsOnlyTheDirectoryThatWasLeft(t *testing.T) {
	for name, test := range map[string]struct {
		beside, logged string // the nonce of the other node
		sawBefore      bool
		failed, may    bool
	}{
		"it has failed over":           {beside: "1-standby", logged: "2-standby-failed", failed: true},
		"the backup lacks its nonce":   {logged: "2-standby-failed", sawBefore: true, failed: true},
		"it had another directory":     {logged: "2-standby-failed"},
		"it has come from another one": {beside: "2-failed", logged: "2-failed"},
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
