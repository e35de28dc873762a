package twin

import (
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/testbed/paired"
)

// This file judges many random stories by their totals. It is pure.

const (
	// mostFailedInOne keeps a service that stays lost from deciding the total by the length of its story.
	mostFailedInOne = 5000
	// worstRatio is the least upper bound of the ratio of failed requests that fails.
	worstRatio = 0.8
	// significance is low, because one draw makes twelve comparisons with the last release.
	significance = 0.005
	// canaryCost is by how much API Manager's stale answers may exceed those of 1.6.0, in which its hand edits had no canary.
	// It goes with the record of that release.
	canaryCost = 1.5
)

// figures has what one run adds to the totals.
type figures struct {
	Failed         int `json:"failed,omitempty"`
	Lost           int `json:"lost,omitempty"`
	Stale          int `json:"stale,omitempty"`
	FalseSuccesses int `json:"false_successes,omitempty"`
	FalseFailures  int `json:"false_failures,omitempty"`
	Approvals      int `json:"approvals,omitempty"`
	SilentLosses   int `json:"silent_losses,omitempty"`
}

// figuresOf counts lost APIs and stale answers only in a corrected story, because no other one says what is right.
func (s *story) figuresOf(o outcome) figures {
	objectsOn := func(g ground) int { return lists.Count(o.objections, func(o objection) bool { return o.ground == g }) }
	f := figures{
		Failed:         min(o.failed, mostFailedInOne),
		FalseSuccesses: objectsOn(falseSuccess),
		FalseFailures:  objectsOn(falseFailure),
		Approvals:      o.approvals,
		SilentLosses:   o.silentLosses,
	}

	if s.intentAtEnd().isCorrected() {
		f.Lost = len(o.wrong)
		f.Stale = o.stale
	}
	return f
}

// result has the figures of one seed.
type result struct {
	Seed   uint64  `json:"seed"`
	Story  uint32  `json:"story"` // see checksum
	Synced figures `json:"gatesync"`
	Shared figures `json:"shared"`
	// Exits has the exit codes of the commands that wait, by their steps.
	Exits map[string][]int `json:"exits,omitempty"`
}

// checksum shows whether the generator has changed the story of a seed.
func (s *story) checksum() uint32 { return crc32.ChecksumIEEE([]byte(s.String())) }

// quantity is one of the figures.
type quantity struct {
	name string
	of   func(figures) int
}

var (
	failedRequests = quantity{"failed requests", func(f figures) int { return f.Failed }}
	lostAPIs       = quantity{"lost APIs", func(f figures) int { return f.Lost }}
	staleAnswers   = quantity{"stale answers", func(f figures) int { return f.Stale }}

	quantities = []quantity{
		failedRequests, lostAPIs, staleAnswers,
		{"false successes", func(f figures) int { return f.FalseSuccesses }},
		{"false failures", func(f figures) int { return f.FalseFailures }},
		{"approvals", func(f figures) int { return f.Approvals }},
	}
)

// draw has the results of one family of products.
type draw struct {
	family   string
	results  []result
	released map[uint64]result // of the last release, by seed; it may lack any
}

func (d draw) besideShared(q quantity) paired.Sample {
	return lists.Map(d.results, func(r result) paired.Pair { return paired.Pair{Ours: q.of(r.Synced), Theirs: q.of(r.Shared)} })
}

// besideRelease has only the seeds that the last release has played.
func (d draw) besideRelease(q quantity) paired.Sample {
	return lists.Collect(d.results, func(r result) (paired.Pair, bool) {
		earlier, isKnown := d.released[r.Seed]
		return paired.Pair{Ours: q.of(r.Synced), Theirs: q.of(earlier.Synced)}, isKnown
	})
}

// faults returns the reasons for which the draw fails.
func (d draw) faults() (all []string) {
	fail := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }

	for _, r := range d.results {
		if r.Synced.SilentLosses > 0 {
			fail("seed %d has a silent loss", r.Seed)
		}
		if r.Synced.FalseSuccesses > 0 {
			fail("seed %d has a false success", r.Seed)
		}
		if earlier, isKnown := d.released[r.Seed]; isKnown && earlier.Story != r.Story {
			fail("seed %d had another story in the last release, so record that release again", r.Seed)
		}
	}

	if _, upper := d.besideShared(failedRequests).Interval(); upper >= worstRatio {
		fail("the ratio of failed requests may be %.2f, and must be below %.1f", upper, worstRatio)
	}
	if lost := d.besideShared(lostAPIs).Total(); lost.Ours > lost.Theirs {
		fail("%d APIs stay lost, and %d on the shared directory", lost.Ours, lost.Theirs)
	}

	for _, q := range quantities {
		sample := d.besideRelease(q)
		total := sample.Total()
		isCostOfCanary := d.family == "manager" && q.name == staleAnswers.name && total.Ratio() <= canaryCost
		if sample.ChanceOfExcess() < significance && !isCostOfCanary {
			fail("there are %d %s, and the last release had %d", total.Ours, q.name, total.Theirs)
		}
	}
	return all
}

// String returns the totals as a table.
func (d draw) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %d stories, of which the last release has played %d\n", d.family, len(d.results), len(d.besideRelease(lostAPIs)))

	const row = "%-16v %9v %9v  %-20v %21v %7v\n"
	fmt.Fprintf(&b, row, "", "gatesync", "shared", "ratio (95 %)", "now / last release", "chance")
	for _, q := range quantities {
		shared, released := d.besideShared(q), d.besideRelease(q)

		ratio := ""
		if shared.Total().Theirs > 0 {
			lower, upper := shared.Interval()
			ratio = fmt.Sprintf("%.2f (%.2f to %.2f)", shared.Total().Ratio(), lower, upper)
		}

		both := fmt.Sprint(released.Total().Ours, " / ", released.Total().Theirs)
		chance := fmt.Sprintf("%.3f", released.ChanceOfExcess())
		fmt.Fprintf(&b, row, q.name, shared.Total().Ours, shared.Total().Theirs, ratio, both, chance)
	}
	return b.String()
}
