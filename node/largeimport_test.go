package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/node/offline"
)

func TestAnImportBeyondOneLogEntryIsCommitted(t *testing.T) {
	t.Parallel()
	g := newGateway(t, "gw1")
	for i := range 300 {
		g.write(fmt.Sprint(strings.Repeat("n", 240), i), "same")
	}
	if _, err := offline.Init(t.Context(), g.cfg); err != nil {
		t.Fatal(err)
	}
	g.run().waitsFor(1)
	if _, nodes := g.read(); len(nodes) != 300 {
		t.Errorf("%d files are committed", len(nodes))
	}
}
