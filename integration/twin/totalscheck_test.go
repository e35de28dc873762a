package twin

import (
	"slices"
	"strings"
	"testing"
)

// This file shows that the totals can fail, and that chance alone does not fail them.

// evenDraw has 40 stories in which gatesync and its last release fail half of the shared directory's requests.
func evenDraw() draw {
	d := draw{family: "integrator", released: map[uint64]result{}}
	for seed := range uint64(40) {
		r := result{Seed: seed, Synced: figures{Failed: 50, Stale: 100}, Shared: figures{Failed: 100, Stale: 60}}
		d.results = append(d.results, r)
		d.released[seed] = r
	}
	return d
}

func TestTheFaultsOfADraw(t *testing.T) {
	for name, c := range map[string]struct {
		stories int // how many are changed
		change  func(*result)
		want    string // a part of the only fault, or "" for none
	}{
		"as before":                      {0, nil, ""},
		"one story is far worse":         {1, func(r *result) { r.Synced.Stale = 100_000 }, ""},
		"many stories are a bit worse":   {12, func(r *result) { r.Synced.Stale++ }, "4012 stale answers, and the last release had 4000"},
		"many stories need approve":      {12, func(r *result) { r.Synced.Approvals = 1 }, "12 approvals"},
		"a silent loss":                  {1, func(r *result) { r.Synced.SilentLosses = 1 }, "seed 0 has a silent loss"},
		"a false success":                {1, func(r *result) { r.Synced.FalseSuccesses = 1 }, "seed 0 has a false success"},
		"a lost API":                     {1, func(r *result) { r.Synced.Lost = 1 }, "1 APIs stay lost, and 0 on the shared directory"},
		"an API that both lose":          {1, func(r *result) { r.Synced.Lost, r.Shared.Lost = 1, 1 }, ""},
		"a ratio just below the limit":   {40, func(r *result) { r.Shared.Failed = 63 }, ""},
		"a ratio just above it":          {40, func(r *result) { r.Shared.Failed = 62 }, "may be 0.81"},
		"a low ratio that chance may be": {1, func(r *result) { r.Synced.Failed = 900 }, "the ratio of failed requests may be"},
		"another story":                  {1, func(r *result) { r.Story++ }, "seed 0 had another story"},
	} {
		d := evenDraw()
		for i := range c.stories {
			c.change(&d.results[i])
		}

		faults := d.faults()
		isRight := c.want == "" && len(faults) == 0 || c.want != "" && len(faults) == 1 && strings.Contains(faults[0], c.want)
		if !isRight {
			t.Errorf("%s: the faults are %q, want %q", name, faults, c.want)
		}
	}
}

func TestFiguresOfOneRun(t *testing.T) {
	o := outcome{failed: 9000, stale: 7, wrong: map[string][]string{"shop": {"gw1", "gw2"}}, objections: []objection{{ground: falseFailure}}}
	for step, want := range map[string]figures{
		"gw1: cp shop_1.0.0.car two":     {Failed: 5000, Lost: 1, Stale: 7, FalseFailures: 1},
		"gw1: cp shop_1.0.0.car MISSING": {Failed: 5000, FalseFailures: 1},
	} {
		if got := mustParse(t, twoCARs+step).figuresOf(o); got != want {
			t.Errorf("%s: the figures are %+v, want %+v", step, got, want)
		}
	}
}

func TestALeadIsWorseInThreePhases(t *testing.T) {
	s := mustParse(t, twoCARs+"phase 25 of 30\ngw1: wait")
	for want, worseIn := range map[bool][]int{true: {25, 5, 15}, false: {25, 5, 6}} {
		if got := s.isLead(func(p phaseNumber) bool { return slices.Contains(worseIn, p.index) }); got != want {
			t.Errorf("a story that is worse in the phases %v is a lead: %v", worseIn, got)
		}
	}
}

// The record is of use only as long as the seeds make the stories that the last release has played.
func TestTheLastReleaseHasPlayedTheSameStories(t *testing.T) {
	for seed, r := range readResults(t, *releasedFile) {
		if r.Story != generate(seed).checksum() {
			t.Fatalf("seed %d makes another story now; integration/twin/README.md says how to record the last release again", seed)
		}
	}
}

//test:medium
func TestASilentLossIsCounted(t *testing.T) {
	objectionsTo(t, "gw1: cp shop_1.0.0.car two", func(o operator) {
		o.vouch(o.ledger.note(o.step), "wait") // the file is never written
		if got := o.silentLosses.Load(); got != 2 {
			o.t.Errorf("%d silent losses, want one for each gateway", got)
		}
	})
}

//test:medium
func TestACopyOnAStoppedMachineIsNoSilentLoss(t *testing.T) {
	for name, c := range map[string]struct {
		isWritten bool
		command   string
		want      int32
	}{
		"the command names the machine that has the file": {true, "wait", 0},
		"the command does not name that machine":          {true, "version", 1},
		"the named machine lacks the file too":            {false, "wait", 1},
	} {
		objectionsTo(t, "gw1: cp shop_1.0.0.car two", func(o operator) {
			o.ledger.noteAbsence(o.node.Name)
			o.node.StopDaemon()
			writes := o.ledger.note(o.step)
			if c.isWritten {
				if err := o.editAtOnce(); err != nil {
					o.t.Error(err)
				}
			}

			other := operator{run: o.run, step: o.step, node: o.nodeNamed("gw2")}
			other.vouch(writes, c.command)
			if got := o.silentLosses.Load(); got != c.want {
				o.t.Errorf("%s: %d silent losses, want %d", name, got, c.want)
			}
		})
	}
}
