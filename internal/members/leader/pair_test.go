package leader

import "testing"

func TestVotesOfAPair(t *testing.T) {
	for _, c := range []struct{ name, members, lacking, changes string }{
		{"two voters become one", "V1 V2", "", "V2"},
		{"the voter with the content stays", "V1 V2", "V1", "V1"},
		{"an operator wants two", "V1 V2+", "", ""},
		{"a third member catches up", "V1 V2 l3", "", ""},
		{"a third member is dead", "V1 V2 d3", "", "V2"},
		{"a third member is demoted", "V1 V2 r3-", "", "V2"},
		{"the voter stops", "X1 r2", "", "r2"},
		{"the voter stops during a transfer", "X1 r2", "r2", ""},
		{"the handover ends", "X1 V2", "", "X1"},
		{"the handover waits for content", "X1 V2", "V2", ""},
		{"the voter is silent", "D1 r2", "", ""},
	} {
		members := standings(c.members)
		for i, m := range members {
			members[i].lacksContent = string(m.ID) == c.lacking
		}
		if step, _ := NextStep(members, Policy{Reap: successorTimeout}); string(step.ID) != c.changes {
			t.Errorf("%s: the step is %+v, want one for %q", c.name, step, c.changes)
		}
	}
}
