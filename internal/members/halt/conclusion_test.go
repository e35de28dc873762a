package halt

import "testing"

func TestWhoseStateIsTheClusters(t *testing.T) {
	var (
		sameLeader  = comparison{id: "n-1", leads: true, known: true}
		otherLeader = comparison{id: "n-1", leads: true, known: true, differs: true}
		same        = comparison{id: "n-2", known: true}
		other       = comparison{id: "n-3", known: true, differs: true}
		disputing   = comparison{id: "n-3", known: true, differs: true, disputes: true}
		awaited     = comparison{id: "n-2", awaited: true}
		rebuild     = conclusion{diverged: true, rebuild: true}
		handOver    = conclusion{diverged: true, handOver: "n-3"}
	)
	voter := func(voters int, others ...comparison) tally {
		return tally{votes: true, voters: voters, others: others}
	}
	leads := func(t tally) tally { t.leads = true; return t }
	rebuilt := func(t tally) tally { t.rebuilt = true; return t }
	for name, c := range map[string]struct {
		tally tally
		want  conclusion
	}{
		"all agree":                           {voter(3, sameLeader, same), conclusion{}},
		"another voter differs":               {voter(3, sameLeader, other), conclusion{}},
		"the leader sends no digest":          {voter(3, other), conclusion{}},
		"this node alone differs":             {voter(3, otherLeader, other), rebuild},
		"a tie goes to the leader":            {voter(2, otherLeader), rebuild},
		"a voter is not compared yet":         {voter(3, otherLeader, awaited), conclusion{diverged: true}},
		"a majority outvotes the leader":      {voter(3, otherLeader, same), conclusion{disputes: true}},
		"two of five do not":                  {voter(5, otherLeader, same), rebuild},
		"an observer has no vote":             {tally{voters: 3, others: []comparison{otherLeader, same}}, rebuild},
		"a rebuild has not helped":            {rebuilt(voter(2, otherLeader)), conclusion{diverged: true, disputes: true}},
		"the leader waits for a dispute":      {leads(voter(3, other)), conclusion{}},
		"the leader is outvoted":              {leads(voter(3, disputing)), handOver},
		"the leader has a majority":           {leads(voter(3, same, disputing)), conclusion{}},
		"two rebuilt nodes do not take turns": {rebuilt(leads(voter(2, disputing))), conclusion{}},
	} {
		if got := c.tally.judge(); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
