package doctor

import (
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
)

// maxClockSkew is the difference from a file server's clock at which gateways may misjudge file times.
const maxClockSkew = 2 * time.Second

// Clock reports whether a member's clock differs from that of this machine, and returns the finding.
func (c Cluster) Clock(m Member) (f Finding, off bool) {
	x, off := c.clocks().Judge(m.clock())
	if !m.HasClock || !off {
		return f, false
	}
	return convert(x, m.Name), true
}

// ClockWrongHere reports whether at least two members agree about the time, and this node does not.
func (c Cluster) ClockWrongHere() bool { return c.clocks().WrongHere() }

func (c Cluster) clocks() diagnosis.Clocks {
	return lists.Collect(c.Members, func(m Member) (diagnosis.Clock, bool) { return m.clock(), m.Err == "" && m.HasClock })
}

func (m Member) clock() diagnosis.Clock {
	return diagnosis.Clock{Member: m.Name, Ahead: m.Clock, Error: m.ClockErr}
}
