package web

import (
	"context"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
)

// findingKind has the labels of one series.
type findingKind struct {
	code     diagnosis.Code
	severity diagnosis.Severity
}

// findingsOf counts the findings of a node. It leaves out those that another member counts, so that one cause fires one alert.
func findingsOf(source Source) map[findingKind]int {
	counts := map[findingKind]int{}
	s := source.Diagnosed(context.Background())
	for _, f := range s.Findings {
		if !diagnosis.IsSecondHand(f) {
			counts[findingKind{f.Code, f.Severity}]++
		}
	}
	return counts
}
