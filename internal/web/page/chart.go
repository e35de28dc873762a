package page

import (
	"fmt"
	"strings"

	"github.com/gatesync/gatesync/internal/report/overview"
)

const (
	chartWidth  = 242 // of an hour: the last step is at the right edge, and each has two units
	chartHeight = 48
)

// chart is a small picture of the last hour. Up and Down are paths of SVG.
type chart struct {
	Title, Says string
	Up, Down    string
	Base        int // height of the line from which both begin
}

func charts(all []overview.Series) (out []chart) {
	for _, s := range all {
		c := chart{Title: s.Title, Says: s.Says, Base: chartHeight - 1}
		room := float64(chartHeight - 4)
		if s.Opposite != nil {
			c.Base, room = chartHeight/2, chartHeight/2-2
		}
		c.Up = bars(s.Values, room/s.Largest(), c.Base, -1)
		c.Down = bars(s.Opposite, room/s.Largest(), c.Base, 1)
		out = append(out, c)
	}
	return out
}

// bars returns one bar for each value, upwards (-1) or downwards (1) from a base line. Every
// value above zero is visible.
func bars(values []float64, scale float64, base, direction int) string {
	var b strings.Builder
	for i, v := range values {
		if v > 0 {
			fmt.Fprintf(&b, "M%d %dv%.1f", chartWidth-2*(len(values)-i)+1, base+direction, float64(direction)*max(1, v*scale))
		}
	}
	return b.String()
}
