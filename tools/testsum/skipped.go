package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// listSkipped prints a line for each package with skipped tests: its import path, and a pattern
// for `go test -run`. A skipped subtest selects its whole test.
func listSkipped(events io.Reader, out io.Writer) error {
	s := newSummary()
	if err := s.read(events, io.Discard); err != nil {
		return err
	}
	skipped := map[string][]string{}
	for _, of := range s.order {
		name, _, _ := strings.Cut(of.name, "/")
		if s.results[of].action == "skip" && !slices.Contains(skipped[of.pkg], name) {
			skipped[of.pkg] = append(skipped[of.pkg], name)
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Fprintf(out, "%s ^(%s)$\n", pkg, strings.Join(skipped[pkg], "|"))
	}
	return nil
}
