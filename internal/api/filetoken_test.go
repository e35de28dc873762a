package api

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/raftstore/machine"
)

func TestWhenATokenFileIsRenewed(t *testing.T) {
	const day = 24 * time.Hour
	now, ours := time.Unix(1e9, 0), fileTokenMark("c-1", 0)+"00"
	open := func(id string, left time.Duration, uses, used int) []machine.Token {
		return []machine.Token{{ID: id, Expires: now.Add(left).UnixNano(), Uses: uses, UsedBy: make([]string, used)}}
	}
	for name, c := range map[string]struct {
		id           string
		facts        fileTokenFacts
		due, revoked bool
	}{
		"fresh":                   {id: ours, facts: fileTokenFacts{open: open(ours, 16*day, 100, 50)}},
		"old":                     {id: ours, facts: fileTokenFacts{open: open(ours, 14*day, 100, 0)}, due: true},
		"much used":               {id: ours, facts: fileTokenFacts{open: open(ours, 29*day, 100, 51)}, due: true},
		"of the old CA":           {id: ours, facts: fileTokenFacts{open: open(ours, 29*day, 100, 0), outdatedCA: true}, due: true},
		"ended":                   {id: ours, due: true},
		"an untrusted removal":    {id: ours, facts: fileTokenFacts{revocations: 2}, revoked: true},
		"of another cluster":      {id: fileTokenMark("c-2", 0) + "00"},
		"the operator's, ended":   {id: "k-1"},
		"the operator's, open":    {id: "k-1", facts: fileTokenFacts{open: open("k-1", day, 100, 0)}},
		"of the previous release": {id: "k-1", facts: fileTokenFacts{open: open("k-1", 28*day, 100, 0)}, due: true},
	} {
		c.facts.clusterID, c.facts.now = "c-1", now
		if res, due := c.facts.judge(c.id, now.Add(-2*day)); due != c.due || res.GetRevoked() != c.revoked {
			t.Errorf("%s: due %v, revoked %v", name, due, res.GetRevoked())
		}
	}
}
