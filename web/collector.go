package web

import "github.com/prometheus/client_golang/prometheus"

// collector evaluates the table of metrics on the current State at each scrape.
type collector struct {
	source  Source
	metrics []metric
	descs   []*prometheus.Desc // in the order of metrics
}

func newCollector(source Source) *collector {
	c := &collector{source: source, metrics: metrics()}
	for _, m := range c.metrics {
		c.descs = append(c.descs, prometheus.NewDesc(m.name, m.help, m.labels, nil))
	}
	return c
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range c.descs {
		ch <- desc
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	s := c.source.State()
	for i, m := range c.metrics {
		m.values(s, func(value float64, labels ...string) {
			ch <- prometheus.MustNewConstMetric(c.descs[i], m.kind, value, labels...)
		})
	}
}
