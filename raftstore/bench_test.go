package raftstore

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// BenchmarkLoneCommit measures one change at a time with the default times, from its proposal on
// one node that does not lead until the other one has applied it.
func BenchmarkLoneCommit(b *testing.B) {
	c := newTestCluster(b)
	c.tune = Tuning{}
	stores := c.found(3)
	_, others := c.leader(stores)
	news, stop := others[1].Watch()
	defer stop()
	var took []time.Duration
	b.ResetTimer()
	for i := range b.N {
		name := fmt.Sprint("d", i)
		began := time.Now()
		c.mkdir(others[0], name)
		for !hasPath(others[1], name) {
			<-news
		}
		took = append(took, time.Since(began))
	}
	b.StopTimer()
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-µs")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-µs")
}
