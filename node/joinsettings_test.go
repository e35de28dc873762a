package node

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

// A node that joins members of this version gets ssh_targets at once, so that its daemon never
// has to change the settings.
func TestJoinWritesAnEmptyListOfSSHTargets(t *testing.T) {
	vhost.Parallel(t, testJoinWritesAnEmptyListOfSSHTargets)
}

func testJoinWritesAnEmptyListOfSSHTargets(t testing.TB) {
	first, g := newVoterGroup(t, 1).members[0], newGateway(t, "gw2")
	if err := g.join(first, first.token(time.Minute, 1)); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(config.Path(g.cfg.DataDir)); err != nil || !strings.Contains(string(text), "\nssh_targets: []") {
		t.Errorf("%v:\n%s", err, text)
	}
}
