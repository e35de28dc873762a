package machine

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestAuthorsTakeTurns(t *testing.T) {
	m := withRollouts(t)
	mustCommit(t, m, changeset(1, manifest.PerPath, write("a", 0, file("old"))))
	for i, node := range []string{"n-1", "n-2", "n-3"} {
		c := rolled(node, 2, write("a", manifest.Revision(i+1), file(node)))
		c.Rollout = &manifest.RolloutRules{Canary: 1, AuthorFirst: true}
		mustCommit(t, m, c)
	}
	decide := func(action RolloutAction, upTo uint64, nodes ...string) {
		c := steer(action, nodes...)
		c.GetSteerRollout().UpTo = upTo
		mustDo(t, m, c)
		m = restored(t, snapshotOf(t, m))
	}
	wantReleased(t, m, 2, 1, 1)
	decide(RolloutPass, 2)
	wantReleased(t, m, 2, 3, 2)
	decide(RolloutRelease, 3, "n-1")
	wantReleased(t, m, 3, 3, 2)
	decide(RolloutPass, 3)
	decide(RolloutRelease, 99, "n-3")
	wantReleased(t, m, 3, 3, 4)
	decide(RolloutPass, 4)
	wantReleased(t, m, 4, 4, 4)
}

func TestAQueuedAuthorSkipsTheTakeBackOfItsEdit(t *testing.T) {
	m := withRollouts(t)
	mustCommit(t, m, changeset(1, manifest.PerPath, write("z", 0, file("old"))))
	for _, c := range []manifest.Changeset{
		rolled("n-1", 2, write("a", 0, file("bad")), write("b", 0, file("ban"))), rolled("n-2", 2, write("z", 1, file("queued"))),
	} {
		c.Rollout = &manifest.RolloutRules{Canary: 1, AuthorFirst: true}
		mustCommit(t, m, c)
	}
	revert, kept := steer(RolloutRevert), &pb.CommitRetry{Kept: true}
	revert.GetSteerRollout().Retries = []*pb.RolloutRetry{
		{Retry: kept, Node: "n-1", Changes: []uint32{1}}, {Retry: kept, Node: "n-2", Changes: []uint32{2}},
		{Node: "n-3", Changes: []uint32{0, 3}}, {Retry: &pb.CommitRetry{Of: 2}, Node: "n-3", Changes: []uint32{0}}, // malformed
	}
	mustDo(t, m, revert)
	m = restored(t, snapshotOf(t, m))
	wantReleased(t, m, 5, 1, 4)
	if back, later := m.TakenBack("server"); len(back.Changes) != 1 || back.Changes[0].Path != "a" || later != 0 {
		t.Errorf("%+v, and %d later", back, later)
	}
	pass := steer(RolloutPass)
	pass.GetSteerRollout().UpTo = 5
	mustDo(t, m, pass)
	wantReleased(t, m, 5, 6, 5)
}
