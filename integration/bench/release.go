package main

import (
	"cmp"
	"slices"
	"strings"
)

// releasePart is a scenario of the release set.
type releasePart struct {
	scenario string
	rounds   int
	// roundsWithBase are more, because single rounds can differ by a third, and the comparison must show a tenth.
	roundsWithBase int
	programs       []string
}

// releaseSet is what `make bench-release` measures for the manual. It must end within a quarter of an hour on two cores.
// With a base, each of its programs also runs in that version, and it takes about an hour.
func releaseSet() []releasePart {
	copiers := []string{withWSO2, pushOverSSH, plainOverSSH, syncOverSSH, fsyncOverSSH}
	return []releasePart{
		{"wso2/2000", 3, 11, []string{"gatesync", withWSO2}},
		{"current S", 3, 7, copiers},
		{"current L", 1, 3, copiers},
		{"rest", 1, 3, []string{withWSO2}},
		{"fleet", 1, 5, []string{"gatesync"}},
		{"history", 2, 7, []string{"gatesync"}},
		{"sites", 1, 3, []string{nginxAlone, withNginx}},
		{"sites/wrong-port", 3, 3, []string{withNginx}},
		{"far-file", 1, 5, []string{"gatesync", "rsync"}},
		{"far-edit", 1, 3, []string{"gatesync", "rsync"}},
	}
}

// defaultRounds is for a run that is not that of a release.
const defaultRounds = 3

// planned is a scenario with the number of its rounds.
type planned struct {
	scenario
	rounds int
}

// plan returns what a run measures, in its order.
func plan(all []scenario, o options) (list []planned) {
	if o.release {
		list = planRelease(all, o.rounds)
	} else {
		for _, s := range all {
			list = append(list, planned{s, cmp.Or(o.rounds, defaultRounds)})
		}
	}
	return slices.DeleteFunc(list, func(p planned) bool { return !o.rows.MatchString(p.name) })
}

// planRelease returns the release set. No scenario gets more than mostRounds, unless that is 0.
func planRelease(all []scenario, mostRounds int) (list []planned) {
	for _, part := range releaseSet() {
		s := all[slices.IndexFunc(all, func(s scenario) bool { return s.name == part.scenario })]
		isLeftOut := func(p program) bool { return !slices.Contains(part.programs, strings.TrimSuffix(p.name, baseSuffix)) }
		s.programs = slices.DeleteFunc(slices.Clone(s.programs), isLeftOut)

		rounds := part.rounds
		if slices.ContainsFunc(s.programs, func(p program) bool { return strings.HasSuffix(p.name, baseSuffix) }) {
			rounds = part.roundsWithBase
		}
		list = append(list, planned{s, min(rounds, cmp.Or(mostRounds, rounds))})
	}
	return list
}
