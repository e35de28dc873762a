package gateway

import (
	"testing"
	"time"
)

// A reload reads a file that a guard holds. When that file is removed, the gateway must drop it,
// also if the daemon was stopped at that time.
func TestHooksRunAgainWhenAHeldFileIsGone(t *testing.T) {
	b := newBench(t)
	b.disk.HeldPaths = 1
	b.place(1)
	b.pass(time.Minute, Apply, Health)
	b.disk.HeldPaths = 2
	b.pass(time.Minute)
	b.restart(b.Record())
	b.disk.HeldPaths = 1
	b.pass(time.Minute, Apply, Health)
	b.requireRevisions(1, 1, 1)
}
