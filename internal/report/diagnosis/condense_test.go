package diagnosis

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/node/status"
)

// says lets the gateway of a member report files, as the daemon's status has them. Member 0 is this node.
func says(member int, items ...artifact.Item) change {
	return func(s *status.Status) {
		m, own := &s.Members[member], &artifact.Summary{}
		for _, it := range items {
			own.Add(it)
			m.Artifacts = append(m.Artifacts, status.TreeArtifact{Tree: "server", Item: it})
			m.Trees = append(m.Trees, "tree server: "+it.String())
			if it.State == artifact.Refused {
				m.RefusedFiles = append(m.RefusedFiles, it.Path)
			}
		}
		m.TreeHeadline = "tree server: " + items[0].Headline()
		if member == 0 {
			s.Trees[0].Release = &release.Status{Artifacts: own}
		}
	}
}

func TestWhatSeveralGatewaysSayStandsOnce(t *testing.T) {
	a := artifact.Item{Path: "a.xml", State: artifact.Refused, Why: "It serves none.", Advice: "Correct it.", Output: "no class A"}
	b := artifact.Item{Path: "b.xml", State: artifact.Refused, Why: "It serves none.", Output: "no class B"}
	otherCause := artifact.Item{Path: "a.xml", State: artifact.Refused, Output: "no memory"}
	unread := artifact.Item{Path: "c.car"}.UntilRestart()
	const ofAll = `problem the gateways of gw1, gw2, gw3 have refused "a.xml"`

	for name, c := range map[string]struct {
		change change
		titles []string
	}{
		"all":        {all(says(0, a), says(1, a), says(2, a)), []string{ofAll}},
		"two files":  {all(says(0, a, b), says(1, a, b), says(2, a, b)), []string{ofAll + " and 1 other file"}},
		"the others": {all(says(1, a), says(2, a)), []string{`problem the gateways of gw2, gw3 have refused "a.xml"`}},
		"only one":   {says(1, a), []string{`problem the gateway of gw2 has refused "a.xml"`}},
		"more files than are listed": {
			all(says(0, a), says(1, a), says(2, a), tree(func(t *status.TreeStatus) { t.Release.Artifacts.Refused = 30 })),
			[]string{ofAll + " and 29 other files"},
		},
		"one more here":  {all(says(0, a, b), says(1, a), says(2, a)), []string{ofAll, `problem the gateway of gw1 has refused "b.xml"`}},
		"one more there": {all(says(0, a), says(1, a), says(2, a, b)), []string{ofAll, `problem the gateway of gw3 has refused "b.xml"`}},
		"another cause": {
			all(says(0, a), says(1, a), says(2, otherCause)),
			[]string{`problem the gateways of gw1, gw2 have refused "a.xml"`, `problem the gateway of gw3 has refused "a.xml"`},
		},
		"a restart": {
			all(says(0, unread), says(2, unread)), []string{`warning the gateways of gw1, gw3 need a restart for the change of "c.car"`},
		},
		"a node is down": {
			all(says(0, a), says(1, a), down(1)), []string{`problem the gateway of gw1 has refused "a.xml"`, "problem gw2 is down"},
		},
	} {
		s := healthyStatus()
		c.change(&s)
		findings := Condense(s, Diagnose(s, testTime()))

		titles := lists.Map(findings, func(f Finding) string { return string(f.Severity) + " " + f.Title })
		if !slices.Equal(titles, c.titles) {
			t.Errorf("%s: got %q, want %q", name, titles, c.titles)
		}

		out := strings.Join(lists.Map(findings, printed), "")
		for _, m := range s.Members {
			for _, said := range m.Artifacts {
				if n := strings.Count(out, said.Output); said.Output != "" && n != 1 {
					t.Errorf("%s: %q stands %d times in\n%s", name, said.Output, n, out)
				}
			}
		}
	}
}

func TestProgramsGetARefusalForEachNode(t *testing.T) {
	s, refused := healthyStatus(), artifact.Item{Path: "a.xml", State: artifact.Refused}
	all(says(0, refused), says(1, refused), says(2, refused))(&s)

	codes := lists.Map(Diagnose(s, testTime()), func(f Finding) Code { return f.Code })
	if want := []Code{ArtifactRefused, MemberTree, MemberTree}; !slices.Equal(codes, want) {
		t.Errorf("got %v, want %v", codes, want)
	}
}
