package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/pulse"
)

func TestAHungMountIsNoReasonForARestart(t *testing.T) {
	var n process
	for _, name := range []string{"tree conf", "tree conf: scans", "summaries of the trees", "share", "targets: dmz", "members"} {
		ctx, done := n.loops.Watch(context.Background(), name)
		defer done()
		pulse.Busy(ctx, -time.Second)
	}
	if got := n.stuckInside(); len(got) != 1 || !strings.HasPrefix(got[0], "members ") {
		t.Errorf("got %q, want only members", got)
	}
}
