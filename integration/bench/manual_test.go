package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/docpage"
)

const (
	releaseFile     = "release.json"
	performancePage = "../../docs/design/performance.md"
	readmePage      = "../../README.md"
	notMeasured     = "not measured"
)

// The figures of the manual are those of the committed result.
func TestManualHasTheMeasuredFigures(t *testing.T) {
	r, err := load(releaseFile)
	if err != nil || len(r.Rows) == 0 {
		t.Fatalf("%s has no result, so run `make bench-release`: %v", releaseFile, err)
	}
	m := manual{r, corpora{scale: r.Scale}}

	docpage.Check(t, readmePage, "speed", m.scaleWarning()+m.headlines()+"\n"+m.briefSetup())
	for part, text := range map[string]string{
		"setup": m.scaleWarning() + m.fullSetup(), "edit": m.edits(), "current": m.currentTimes(), "network": m.currentBytes(),
		"history": m.history(), "memory": m.memory(), "disk": m.disk(), "rest": m.rest(), "fleet": m.fleet(),
		"sites": m.sites(), "wrong port": m.wrongPort(), "far": m.far(),
	} {
		docpage.Check(t, performancePage, part, text)
	}
}

func TestTablesShowMediansRoundsAndGaps(t *testing.T) {
	m := manual{results: *measured()}
	m.add("sync", "push", sample{Seconds: 7})

	got := m.table("work", []shownRow{{"a copy", "sync"}}, timeOf("ours", "gatesync"), timeOf("pushed", "push"), timeOf("other", "unison"))
	if want := "| a copy | 4 s | 7 s | not measured | 1 to 3 |\n"; !strings.HasSuffix(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
}

func TestOnlyTheFullScaleHasNoWarning(t *testing.T) {
	full, small := manual{results: results{Scale: 1}}, manual{results: results{Scale: 0.1}}
	if full.scaleWarning() != "" || !strings.Contains(small.scaleWarning(), "-scale 0.1") {
		t.Errorf("the full scale has %q, a tenth has %q", full.scaleWarning(), small.scaleWarning())
	}
}

func TestReleaseSetNamesWhatExists(t *testing.T) {
	list := planRelease(scenarios(corpora{scale: 1}, "gatesync", "", defaultFleet), 3)
	for i, part := range releaseSet() {
		if len(list[i].programs) != len(part.programs) {
			t.Errorf("the scenario %s lacks one of %q", part.scenario, part.programs)
		}
	}
}

func TestReleaseSetComparesEachOfOurProgramsWithTheBase(t *testing.T) {
	others := []string{"rsync", plainOverSSH, syncOverSSH, fsyncOverSSH, nginxAlone}
	list := planRelease(scenarios(corpora{scale: 1}, "gatesync", "older", defaultFleet), 3)
	for i, part := range releaseSet() {
		for _, name := range part.programs {
			hasBase := slices.ContainsFunc(list[i].programs, func(p program) bool { return p.name == name+baseSuffix })
			if hasBase == slices.Contains(others, name) {
				t.Errorf("in the scenario %s, %s has a base: %v", part.scenario, name, hasBase)
			}
		}
	}
}

func TestReleaseSetHasMoreRoundsBesideABase(t *testing.T) {
	first := releaseSet()[0]
	for _, c := range []struct {
		base       string
		most, want int
	}{{"", 0, first.rounds}, {"older", 0, first.roundsWithBase}, {"older", 1, 1}} {
		list := planRelease(scenarios(corpora{scale: 1}, "gatesync", c.base, defaultFleet), c.most)
		if list[0].rounds != c.want {
			t.Errorf("with the base %q and at most %d rounds, there are %d, want %d", c.base, c.most, list[0].rounds, c.want)
		}
	}
}

func TestTheManualShowsTwoDigits(t *testing.T) {
	for value, want := range map[float64]string{0.00953: "9.5 ms", 0.617: "620 ms", 0.996: "1 s", 1.34: "1.3 s", 16.6: "17 s", 0: "0 ms"} {
		if got := roughSeconds(value); got != want {
			t.Errorf("%v: got %q, want %q", value, got, want)
		}
	}
}

// twoDigits rounds a figure, because a third digit would show only noise.
func twoDigits(v float64) float64 {
	if v == 0 {
		return 0
	}
	unit := math.Pow(10, math.Floor(math.Log10(v))-1)
	return math.Round(v/unit) * unit
}

func roughSeconds(v float64) string { return seconds(twoDigits(v)) }

func roughSize(v float64) string { return size(twoDigits(v)) }

// manual writes the generated parts of the pages.
type manual struct {
	results
	corpora
}

// shownRow is a row of the results, with its label in a table.
type shownRow struct{ label, row string }

// column shows one figure of a program.
type column struct {
	title, program string
	suffix         string // of the row's name, if the figure is in another row than the line's
	figure         func(sample) string
}

func timeOf(title, program string) column {
	return column{title: title, program: program, figure: func(s sample) string { return roughSeconds(s.Seconds) }}
}

func sentBy(title, program string) column {
	return column{title: title, program: program, figure: func(s sample) string { return roughSize(float64(s.Sent)) }}
}

func (c column) inRow(suffix string) column {
	c.suffix = suffix
	return c
}

// table writes the medians, and how many rounds each line has.
func (m manual) table(title string, lines []shownRow, columns ...column) string {
	titles := []string{title}
	for _, c := range columns {
		titles = append(titles, c.title)
	}
	text := tableLine(append(titles, "rounds")) + tableLine(slices.Repeat([]string{"---"}, len(titles)+1))

	for _, l := range lines {
		cells := []string{l.label}
		var rounds []int
		for _, c := range columns {
			found := m.find(l.row+c.suffix, c.program)
			if found == nil {
				cells = append(cells, notMeasured)
				continue
			}
			cells = append(cells, c.figure(found.median()))
			rounds = append(rounds, len(found.Samples))
		}
		text += tableLine(append(cells, rangeOf(rounds)))
	}
	return text
}

func (m manual) find(row, program string) *result {
	if found := m.row(row); found != nil {
		return found.of(program)
	}
	return nil
}

func tableLine(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func rangeOf(rounds []int) string {
	if len(rounds) == 0 {
		return "0"
	}
	least, most := slices.Min(rounds), slices.Max(rounds)
	if least == most {
		return fmt.Sprint(least)
	}
	return fmt.Sprintf("%d to %d", least, most)
}

// grouped writes a number below a million with a comma.
func grouped(n int) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%d,%03d", n/1000, n%1000)
}
