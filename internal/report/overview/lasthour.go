package overview

import (
	"fmt"
	"slices"
	"time"
)

// Series are figures of the whole last hour, the oldest first.
type Series struct {
	Title, Says string
	Values      []float64
	Opposite    []float64 // what went the other way; nil if there is no other way
	Least       float64   // the largest value is drawn as if it were at least this
}

// minVisibleLag is the lag, in seconds, that is too small to mention.
const minVisibleLag = 0.05

// LastHour returns the traffic and the lag. It returns nil if the node does not know them.
func (o *Overview) LastHour() []Series {
	h := o.Status.LastHour
	if h == nil || len(h.Steps) == 0 {
		return nil
	}
	unknown := make([]float64, max(0, 3600/max(1, h.StepSeconds)+1-len(h.Steps))) // before the start of the node
	traffic, lag := Series{Title: "Traffic", Values: slices.Clone(unknown), Opposite: slices.Clone(unknown)}, Series{Title: "Lag", Says: "never behind", Values: unknown, Least: 1}
	var in, out, revisions uint64
	for _, s := range h.Steps {
		traffic.Values, traffic.Opposite = append(traffic.Values, float64(s.ReceivedBytes)), append(traffic.Opposite, float64(s.SentBytes))
		lag.Values = append(lag.Values, s.LagSeconds)
		in, out, revisions = in+s.ReceivedBytes, out+s.SentBytes, revisions+s.Revisions
	}
	traffic.Says = fmt.Sprintf("%s received, %s sent, %s", Size(in), Size(out), Plural(revisions, "revision"))
	if most := slices.Max(lag.Values); most >= 10 {
		lag.Says = "at most " + Span(time.Duration(most*float64(time.Second))) + " behind"
	} else if most >= minVisibleLag {
		lag.Says = fmt.Sprintf("at most %.1f s behind", most)
	}
	return []Series{traffic, lag}
}

// Largest returns the value that fills a picture of the series.
func (s Series) Largest() float64 {
	return slices.Max(slices.Concat(s.Values, s.Opposite, []float64{s.Least}))
}
