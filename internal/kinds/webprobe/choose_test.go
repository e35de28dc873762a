package webprobe

import (
	"slices"
	"testing"
)

func TestABlamedBackendLeavesTheTurnToOtherSites(t *testing.T) {
	site := func(backend string, round int) *siteState {
		return &siteState{Route: Route{Site: Site{URL: "http://127.0.0.1/"}, Backend: backend, Use: Routine}, configured: true, round: round}
	}
	failed, other := site("down", 2), site("up", 2)
	failed.standing = blamed
	m := sites{all: []*siteState{failed, other}}
	for range restSize {
		m.all = append(m.all, site("down", 1))
	}

	if got := m.atRest(); !slices.Equal(got, []*siteState{failed, other}) {
		t.Errorf("%d sites are asked; want the blamed one and the one of the other backend", len(got))
	}
}
