package oldfiles

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestBesideARunningGateway(t *testing.T) {
	for _, c := range []struct {
		name                string
		facts               Facts
		revisions, findings string
		held                string
	}{
		{"rsync -a undoes three updates", Facts{}, "a=a2, b=b2, c=c2", "a=a1~ b=b1~ c=c1~", "a b c"},
		{"it undoes two", Facts{}, "a=a2, b=b2", "a=a1~ b=b1~", "a b"},
		{"it undoes two of one file", Facts{}, "a=a2, a=a3", "a=a1~", "a"},
		{"rsync --delete", Facts{}, "n=n1, a=a2, b=", "n=~ a=a1~ b=b1~", "a b n"},
		{"only new files are gone", Facts{}, "n=n1, m=m1", "n=~ m=~", "m n"},
		{"cp -r", Facts{}, "a=a2, b=b2", "a=a1 b=b1 c=c1 d=d1 e=e1", "a b"},
		{"tar leaves a later file", Facts{}, "a=a2, n=n1", "a=a1~ b=b1~ c=c1~ d=d1~ e=e1~", "a"},
		{"the rest of a restore", Facts{HoldsRestored: true}, "a=a2", "a=a1~", "a"},
		{"a second tree", Facts{OtherTreeRestored: true}, "a=a2", "a=a1~", "a"},

		{"cp -p of the last version", Facts{}, "b=b2, a=a2", "a=a1~", ""},
		{"the same after another team's release", Facts{}, "a=a2, b=b2", "a=a1~", ""},
		{"rsync --delete of the last release", Facts{}, "e=e2, n=n1 a=a2 b=", "n=~ a=a1~ b=b1~", ""},
		{"tar of the last release", Facts{}, "a=a2 b=b2", "a=a1~ b=b1~ c=c1~ d=d1~ e=e1~", ""},
		{"the last WAR with its own name", Facts{}, "n=n1 a=", "a=a1~ n=", ""},
		{"git checkout", Facts{CheckedOutAt: now}, "n=n1, a=a2, b=", "n= a=a1 b=b1", ""},
		{"a staged build", Facts{}, "n=n1, m=m1", "n=^ m=^ o=o1^ p=p1^", ""},
		{"an artifact that was built long ago", Facts{HasStockFiles: true}, "a=a2, a=a3", "a=other~", ""},
	} {
		c.facts.GatewayRuns = true
		facts := withFiles(c.facts, first+c.revisions, c.findings)
		if got := differing(facts, Decide(facts)); got != c.held {
			t.Errorf("%s: %q is held, want %q", c.name, got, c.held)
		}
	}
}

func TestOneEditInTwoRevisionsIsOneChange(t *testing.T) {
	for name, c := range map[string]struct {
		origin       manifest.OriginKind
		secondAuthor string
		writtenAfter time.Duration // the second file, after the commit of the first
		held         string
	}{
		"one copy":     {manifest.FromTree, "me", -time.Millisecond, ""},
		"two edits":    {manifest.FromTree, "me", 500 * time.Millisecond, "a b"},
		"two nodes":    {manifest.FromTree, "other", -time.Millisecond, "a b"},
		"two commands": {manifest.FromAPI, "me", -time.Millisecond, "a b"},
	} {
		facts := withFiles(Facts{GatewayRuns: true, Self: "me"}, first+"a=a2, b=b2", "a=a1~ b=b1~")
		facts.History[1].ID.Node, facts.History[2].ID.Node = "me", c.secondAuthor
		facts.History[1].Origin.Kind, facts.History[2].Origin.Kind = c.origin, c.origin
		second := facts.Findings["b"]
		second.Placed = facts.History[1].Time + int64(c.writtenAfter)
		facts.Findings["b"] = second

		if got := differing(facts, Decide(facts)); got != c.held {
			t.Errorf("%s: %q is held, want %q", name, got, c.held)
		}
	}
}

func TestWhatMayFollowBesideARunningGateway(t *testing.T) {
	for findings, want := range map[string]Sequel{
		"b=b1~":       RestOfRestore,
		"a=a1~ b=b1~": Nothing,
		"b=b1":        Nothing,
		"b=b3^":       Nothing,
	} {
		facts := withFiles(Facts{GatewayRuns: true, HasStockFiles: true}, first+"a=a2, b=b2", findings)
		if got := Decide(facts).Awaits; got != want {
			t.Errorf("%s: got sequel %d, want %d", findings, got, want)
		}
	}
}
