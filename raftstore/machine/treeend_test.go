package machine

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func having(node string, trees ...string) *pb.Command {
	return &pb.Command{Format: Format, Do: &pb.Command_PutMemberTrees{PutMemberTrees: &pb.MemberTrees{Node: node, Names: trees}}}
}

// withOneHolder returns a cluster in which n-1 has the tree, n-2 has none, and n-3 has not named its trees.
func withOneHolder(t *testing.T) *Machine {
	m := founded()
	for _, id := range []string{"n-1", "n-2", "n-3"} {
		mustDo(t, m, knowing(id, MaxFormat))
	}
	mustCommit(t, m, changeset(1, manifest.PerPath, write("d", 0, dir), write("d/e", 0, dir)))
	mustDo(t, m, raise(TreeEndsFormat-1))
	wantCode(t, m.Apply(having("n-1")), CodeFormat)
	mustDo(t, m, raise(TreeEndsFormat))
	mustDo(t, m, having("n-1", "server"))
	mustDo(t, m, having("n-2"))
	return m
}

func TestOnlyTheLastRemovalEndsATree(t *testing.T) {
	for name, c := range map[string]struct {
		commands []*pb.Command
		ended    bool
	}{
		"last":           {[]*pb.Command{having("n-3"), knowing("n-1", MaxFormat), having("n-1")}, true},
		"silent member":  {[]*pb.Command{having("n-1")}, false},
		"other holder":   {[]*pb.Command{having("n-3", "server"), having("n-1")}, false},
		"holder removed": {[]*pb.Command{having("n-3"), removal("n-1"), having("n-2")}, false},
	} {
		m := withOneHolder(t)
		id := m.Trees()[0].ID
		for _, cmd := range c.commands {
			mustDo(t, m, cmd)
			m = restored(t, snapshotOf(t, m))
		}
		if m.Ended("server", id) != c.ended || entryAt(m, "d").Entry.Absent() != c.ended {
			t.Errorf("%s: the trees are %v, and d is %v", name, m.Trees(), entryAt(m, "d"))
		}
	}
}

func TestEndedTreeKeepsItsHistoryAndFreesItsName(t *testing.T) {
	m := withOneHolder(t)
	old := m.Trees()[0].ID
	rule := ignoring("r", "*.tmp", 0)
	rule.GetPutRules().Tree = "server"
	for _, cmd := range []*pb.Command{rule, having("n-3"), having("n-1")} {
		mustDo(t, m, cmd)
	}
	if h := m.History("server", 0, 0); len(m.Trees()) != 0 || len(h) != 2 || len(m.Rules().GetTrees()[0].GetRules()) != 1 {
		t.Errorf("trees %v, history %v, rules %v", m.Trees(), h, m.Rules())
	}
	wantCode(t, m.Apply(propose(changeset(2, manifest.PerPath, write("late", 0, dir)))), CodeUnknownTree)
	mustDo(t, m, addTree("server"))
	if id := m.Trees()[0].ID; !m.Ended("server", old) || m.Ended("server", id) {
		t.Errorf("the id %s follows %s", id, old)
	}
}
