package artifact

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestWhichGatewayServesMore(t *testing.T) {
	now := time.Unix(100, 0)
	shop, faulty := Lack{Path: "shop", Revision: 5}, Lack{Path: "faulty", Revision: 2}
	lost := Lack{Path: "shop", Revision: 5, Ran: true, LostBeside: true}
	lostFaulty := Lack{Path: "faulty", Revision: 2, Ran: true, LostBeside: true}
	update := Lack{Path: "shop", Revision: 6, Ran: true}
	added := Lack{Path: "new", Revision: 6}

	tells := func(lacks ...Lack) Summary { return Summary{TellsLacks: true, Lacks: lacks, Placed: 5} }
	awaiting := func(p manifest.Path, s Summary) Summary {
		s.FirstAwaited = []manifest.Path{p}
		return s
	}
	needsRestart, beside, silent := tells(), tells(), tells()
	beside.Items = []Item{{Path: "shop", State: Pending}}
	needsRestart.Items = []Item{{Path: "shop", State: NeedsRestart}}
	silent.Silent = "no log"
	busy := func(revision manifest.Revision) Summary {
		s := tells()
		for _, path := range []string{"a", "b", "c"} {
			s.Add(Item{Path: path, State: Pending, Revision: revision})
		}
		return s
	}

	for name, c := range map[string]struct {
		own, other Summary
		want       bool
	}{
		"it runs the file":            {tells(shop), tells(), true},
		"both lack it":                {tells(shop), tells(shop), false},
		"it runs the version before":  {tells(lost), tells(shop), true},
		"both have lost the service":  {tells(lost), tells(lost), false},
		"it has no version either":    {tells(lost), tells(Lack{Path: "shop", Revision: 5, HasNoVersion: true}), false},
		"it lacks only a new service": {tells(update), tells(faulty), true},
		"each has lost another one":   {tells(faulty, lost), tells(lostFaulty, shop), false},
		"it has never run the file":   {tells(update), tells(shop), false},
		"beside a common fault":       {tells(faulty, shop), tells(faulty), true},
		"each lacks another one":      {tells(shop), tells(faulty), false},
		"a new file on the canary":    {tells(added), tells(), false},
		"an update on the canary":     {tells(update), tells(), true},
		"it has yet to load it":       {tells(shop), awaiting("shop", tells()), false},
		"it runs a version beside it": {tells(shop), beside, false},
		"its list may leave it out":   {tells(shop), busy(5), false},
		"it awaits another revision":  {tells(shop), busy(4), true},
		"it awaits another file":      {tells(shop), awaiting("other", tells()), true},
		"it lacks what this awaits":   {awaiting("faulty", tells(shop)), tells(faulty), true},
		"it lacks what is yet to be":  {tells(shop), tells(added), true},
		"it has lost a later update":  {tells(faulty), tells(update), false},
		"it loads files at its start": {tells(shop), needsRestart, false},
		"its log tells nothing":       {tells(shop), silent, false},
		"its version does not tell":   {tells(shop), Summary{Placed: 5}, false},
		"its report may be outdated":  {tells(Lack{Path: "shop", Revision: 5, Since: now}), tells(), false},
	} {
		if got := c.other.ServesMore(c.own, now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
		if c.want && c.own.ServesMore(c.other, now) {
			t.Errorf("%s: each gives way to the other", name)
		}
	}
}

func TestALackKeepsItsDateAcrossATakeBack(t *testing.T) {
	then, now := time.Unix(100, 0), time.Unix(200, 0)
	earlier := []Lack{{Path: "shop_2", Ran: true, Since: then}}
	got := DateLacks([]Lack{{Path: "shop_1", Ran: true}, {Path: "other"}}, earlier, now)
	if !got[0].Since.Equal(then) || !got[1].Since.Equal(now) {
		t.Errorf("%+v", got)
	}
}

func TestABriefWithoutAllAwaitedFilesCoversNoRevision(t *testing.T) {
	for count, want := range map[int]manifest.Revision{MaxLacks: 5, MaxLacks + 1: 0} {
		s := Summary{Placed: 5, FirstAwaited: make([]manifest.Path, count)}
		if got := s.Brief(); got.Placed != want || len(got.FirstAwaited) != MaxLacks {
			t.Errorf("with %d files, it has %d and covers revision %d", count, len(got.FirstAwaited), got.Placed)
		}
	}
}

func TestOnlyASuccessorThatSomeNodeMayLackIsAnnounced(t *testing.T) {
	all := []Successor{{Path: "uncommitted"}, {Path: "old", Revision: 3}, {Path: "tried", Revision: 4}}
	if got := Unreleased(all, nil); !slices.Equal(got, all[:1]) {
		t.Errorf("without a rollout: %v", got)
	}
	if got := Unreleased(all, &manifest.Rollout{Base: 3, Newest: 4}); !slices.Equal(got, []Successor{all[0], all[2]}) {
		t.Errorf("in a rollout: %v", got)
	}
}

func TestOnlyAHeldRemovalIsALack(t *testing.T) {
	r := Report{Removed: []manifest.Path{"held", "travels"}}
	dropped := Dropped{}.After(r, func(p manifest.Path) bool { return p == "held" })
	got := dropped.AddTo([]Lack{{Path: "refused"}, {Path: "held"}})
	if !slices.Equal(got, []Lack{{Path: "held", Ran: true}, {Path: "refused"}}) {
		t.Errorf("%+v", got)
	}
}

func TestADroppedFileIsLackedUntilTheGatewayIsDoneWithIt(t *testing.T) {
	files := []manifest.Path{"dropped", "other"}
	noneIsHeld := func(manifest.Path) bool { return false }
	for name, c := range map[string]struct {
		report Report
		want   Dropped
	}{
		"the hold has ended":             {Report{Removed: files}, Dropped{"dropped": true}},
		"it is back on the disk":         {Report{Summary: Summary{FirstAwaited: files}}, Dropped{"dropped": true}},
		"it runs, or is deleted for all": {Report{}, Dropped{}},
	} {
		if got := (Dropped{"dropped": true}).After(c.report, noneIsHeld); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
