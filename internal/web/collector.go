package web

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// collector evaluates the table of metrics on the current State at each scrape.
type collector struct{ source Source }

// Describe implements prometheus.Collector.
func (collector) Describe(ch chan<- *prometheus.Desc) {
	for _, m := range metrics() {
		ch <- m.desc()
	}
}

func (m metric) desc() *prometheus.Desc { return prometheus.NewDesc(m.name, m.help, m.labels, nil) }

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	s := c.state()
	for _, m := range metrics() {
		desc, kind := m.desc(), prometheus.GaugeValue
		if strings.HasSuffix(m.name, "_total") {
			kind = prometheus.CounterValue
		}
		m.values(s, func(value float64, labels ...string) {
			ch <- prometheus.MustNewConstMetric(desc, kind, value, labels...)
		})
	}
}

// state asks for the figures and the findings at the same time. Each waits five seconds for a tree that hangs,
// and Prometheus gives up after ten.
func (c collector) state() State {
	findings := make(chan map[findingKind]int, 1)
	go func() { findings <- findingsOf(c.source) }()

	s := c.source.State()
	s.findings = <-findings
	return s
}
