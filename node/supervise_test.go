package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/pulse"
)

func TestAHungMountIsNoReasonForARestart(t *testing.T) {
	var n process
	for name, scope := range map[string]pulse.Scope{"tree conf": pulse.Tree, "share": pulse.Outside, "members": pulse.Inside} {
		ctx, done := n.loops.Watch(pulse.In(context.Background(), scope), name)
		defer done()
		ctx, ended := pulse.Part(ctx, "part")
		defer ended()
		pulse.Busy(ctx, -time.Second)
	}
	if got := n.stuckInside(); len(got) != 1 || !strings.HasPrefix(got[0], "members: ") {
		t.Errorf("got %q, want only members", got)
	}
}
