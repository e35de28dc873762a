package guides

import (
	"fmt"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

// expectHealthy ends a set-up: doctor must find no problem on any node.
func (g *guide) expectHealthy() {
	g.t.Helper()
	for _, h := range g.Hosts {
		h.Await(g.t, "gatesync doctor")
	}
}

// Each run starts the stopped service, which learns only then what the cluster has changed.
func TestRunsFollowChangesOfTheCluster(t *testing.T) {
	t.Parallel()
	network := booted.Start(t, 3)
	gw1, cron, gw3 := network.Hosts[0], network.Hosts[1], network.Hosts[2]
	sharePackage(t, network)
	const install = "dpkg -i /shared/gatesync.deb; mkdir -p /srv/files /srv/extra\n"
	const join = install + `gatesync up gw1 --token "$(cat /shared/token)" --service --observer --tree files=/srv/files`
	const invite = "gatesync token | tail -1 | awk '{print $NF}' >/shared/token"
	gw1.Must(t, install+"gatesync up --service --tree files=/srv/files; "+invite)
	cron.Must(t, join+"; gatesync resync; systemctl disable --now gatesync")

	round := 0
	expectRun := func(tree string) {
		t.Helper()
		round++
		file := fmt.Sprintf("/srv/%s/api%d", tree, round)
		gw1.Must(t, "echo new >"+file+"; gatesync resync")
		cron.Must(t, "gatesync resync >said; cat said; grep 'here: [1-9]' said; test -e "+file)
	}

	t.Log("rules")
	for i := range 3 {
		gw1.Must(t, fmt.Sprintf("gatesync rules set 'ignore+=*.local%d'", i))
		expectRun("files")
	}
	cron.Must(t, "echo mine >/srv/files/a.local0")
	gw1.Must(t, "gatesync rules set 'ignore-=*.local0'")
	expectRun("files")
	gw1.Await(t, "grep mine /srv/files/a.local0")

	t.Log("rules before another command")
	gw1.Must(t, "gatesync rules set 'ignore+=*.other'")
	cron.Must(t, "gatesync retry")

	t.Log("the step of an upgrade")
	cron.Must(t, `gatesync up --service | grep 'stays disabled'
		test "$(systemctl is-enabled gatesync)" = disabled; test "$(systemctl is-active gatesync)" = inactive`)
	expectRun("files")

	t.Log("trees")
	gw1.Must(t, "gatesync trees add extra=/srv/extra")
	expectRun("files")
	cron.Must(t, "gatesync trees add extra=/srv/extra")
	gw1.Must(t, "gatesync rules set --tree extra 'ignore+=*.local'")
	expectRun("extra")

	t.Log("members")
	gw1.Must(t, invite)
	gw3.Must(t, join)
	expectRun("files")
	gw3.PowerOff(t)
	gw1.Await(t, "gatesync remove gw3")
	expectRun("files")

	cron.Must(t, "gatesync doctor")
	gw1.Await(t, "gatesync members | grep 'resync only'")
	gw1.Must(t, `gatesync doctor; gatesync status --json >status; ! grep '"applied": 0' status`)
}
