package up

import "testing"

func TestForeignToken(t *testing.T) {
	for name, c := range map[string]struct {
		facts   tokenFacts
		foreign bool
	}{
		"the same command again":       {tokenFacts{trusted: true}, false},
		"a former CA, members stopped": {tokenFacts{}, false},
		"a former CA, a new address":   {tokenFacts{newList: true, ownAnswers: true}, false},
		"a former CA, members run":     {tokenFacts{ownAnswers: true, ownRefuses: true}, false},
		"a missed rotation":            {tokenFacts{noFormerCA: true, ownAnswers: true, ownRefuses: true, ownAccepts: true}, false},
		"another cluster, own address": {tokenFacts{noFormerCA: true, ownAnswers: true, ownRefuses: true}, true},
		"another cluster in the list":  {tokenFacts{ownAnswers: true, otherAnswers: true}, true},
		"another cluster, stopped":     {tokenFacts{newList: true}, true},
		"another cluster of one PKI":   {tokenFacts{trusted: true, newList: true, otherAnswers: true}, true},
	} {
		if c.facts.foreign() != c.foreign {
			t.Errorf("%s: want %t", name, c.foreign)
		}
	}
}
