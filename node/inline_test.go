package node

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

func TestSmallEditTravelsInsideTheLog(t *testing.T) {
	vhost.Parallel(t, testSmallEditTravelsInsideTheLog)
}

func testSmallEditTravelsInsideTheLog(t testing.TB) {
	top := alone(t, "gw1")
	observer := newGateway(t, "gw2").follow(top)
	top.waitsFor(2)
	for _, c := range []struct {
		text   string
		inside bool
	}{{"<api/>", true}, {strings.Repeat("<api/>", 20_000), false}} {
		top.write("a.xml", c.text)
		waitForFile(t, "a.xml", c.text, observer)
		if sent, _, err := top.sent(); err != nil || (sent == 0) != c.inside {
			t.Errorf("%d of %d bytes were sent outside of the log: %v", sent, len(c.text), err)
		}
	}
}
