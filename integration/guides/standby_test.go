package guides

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/testbed/booted"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// `up --standby` finds the gateway's unit or asks for it, and leaves an operator's own hooks alone.
func TestUpFindsTheUnitOfWSO2(t *testing.T) {
	g := start(t, standbySetUp, 1)
	g.blocks = nil // TestMigrationGuide runs them
	h := g.Hosts[0]
	const up = "gatesync up --service --gateway wso2=/opt/apim "
	says := func(script, want string) {
		t.Helper()
		if said := strings.Join(strings.Fields(h.Run(script).Output), " "); !strings.Contains(said, want) {
			t.Fatalf("%s\nwant %q in: %s", script, want, said)
		}
	}
	h.Must(t, `dpkg -i ~admin/gatesync_*.deb; mkdir -p /opt/apim/{bin,repository/{deployment,tenants}} /mnt/gw/server/synapse-configs
		echo 'WSO2 API Manager v2.6.0' >/opt/apim/bin/version.txt; echo 'exec sleep 1d' >/opt/apim/bin/wso2server.sh
		ln -s /mnt/gw/server `+apimServer)
	says(up+"--standby /srv/standby", "name it with --unit NAME")
	says(up+"--standby /srv/standby --unit typo", "systemd has no service typo")
	h.Must(t, "test ! -e /var/lib/gatesync/node.json")

	t.Log("a set-up of release 1.1.0 keeps its hook")
	says(up+"--tree server="+apimServer+",standby=/srv/standby/server", "name it with --unit NAME")
	h.Must(t, `gatesync config set trees.server.hooks.switch 'ln -sfT {dir} `+apimServer+`'
		printf '[Service]\nExecStart=/bin/sh /opt/apim/bin/wso2server.sh\n' >/etc/systemd/system/gw.service; systemctl daemon-reload`)
	says(up+"--standby /srv/standby", "your own hooks")
	h.Must(t, "! grep -e --restart /etc/systemd/system/gatesync-switch@.service")

	t.Log("the upgrade steps replace it")
	h.Must(t, "gatesync config set trees.server.hooks.switch ''")
	says(up+"--standby /srv/standby", "allowed to stop and start gw.service, and no other unit")
	says(up+"--standby /srv/standby", "nothing was changed")

	t.Log("a stopped gateway is moved at once, and stays stopped")
	h.Await(t, "gatesync move --tree server /srv/other --dry-run")
	says("gatesync move --tree server /srv/other", "the gateway does not run")
	g.everywhere("readlink "+apimServer+"; systemctl is-active gw || true", "/srv/other\ninactive")
}

// followReadiness sends requests to the gateways whose /readyz answers 200, until the returned function is called.
// It fails the test if a request fails, or if more than most gateways are out at a time.
func followReadiness(g *guide, path string, most int) (stop func()) {
	requests := 0
	end := periodic.InBackground(g.t.Context(), func(ctx context.Context) {
		for await.For(ctx, time.Second) == nil {
			var unready []error
			for _, h := range g.Hosts {
				if _, err := newClient(g.Hosts[0]).get("http://" + h.Address + ":7947/readyz"); err != nil {
					unready = append(unready, err)
				} else if _, err := newClient(h).get("http://127.0.0.1:8280/" + path); err != nil { // the stand-in listens only there
					g.t.Errorf("a request to %s has failed at %s: %v", h.Name, time.Now().Format(time.TimeOnly), err)
				} else {
					requests++
				}
			}
			if len(unready) > most {
				g.t.Errorf("too many gateways are out at %s: %v", time.Now().Format(time.TimeOnly), errors.Join(unready...))
			}
		}
	})
	g.t.Cleanup(end)
	return func() {
		end()
		g.t.Logf("%d requests were answered", requests)
	}
}

// awaitTurns waits until all gateways have been restarted on a directory.
func awaitTurns(g *guide, dir string) {
	g.t.Helper()
	for _, h := range g.Hosts {
		daemontest.Poller{MaxInterval: 3 * time.Second}.Eventually(g.t, productStartTimeout, h.Name+" has had its turn", func() error {
			return h.Run(`test "$(readlink ` + apimServer + `)" = ` + dir + `; gatesync status --json >/tmp/status || true
				! grep '"phase"' /tmp/status`).Err()
		})
	}
}

// Two real API Managers lose their file server, which is a FUSE daemon that is suspended, and return to it.
//
//test:apim
func TestRealAPIManagerSwitches(t *testing.T) {
	product := os.Getenv("GATESYNC_APIM")
	if product == "" {
		t.Skip("needs an unpacked API Manager: make test-apim APIM=DIR")
	}
	needs(t, "bindfs", "/usr/bin/bindfs")
	g := start(t, standbySetUp, 2)
	g.blocks = nil // they are for three hosts
	t.Cleanup(func() { apiManager.logAfterFailure(g) })
	t.Cleanup(func() { _ = booted.Each(g.Hosts, func(h *booted.Host) error { return h.Run(resumeServer).Err() }) }) // it may not be there
	gw1, gw2 := g.Hosts[0], g.Hosts[1]

	installProduct(g, product)
	gw1.Must(t, writeAPI(apimAPIs, "ping", 1)+writeAPI(apimAPIs, "orders", 1)+
		"mkdir /shared/gw; cp -a "+apimServer+" "+apimRepository+"/tenants /shared/gw/")
	g.Must(t, `test -e /dev/fuse || mknod /dev/fuse c 10 229; mkdir /mnt/gw
		systemd-run --unit=files --property=Type=forking bindfs /shared/gw /mnt/gw
		for dir in `+apimServer+" "+apimRepository+`/tenants; do rm -r $dir; ln -s /mnt/gw/${dir##*/} $dir; done
		systemctl start apim`)
	apiManager.awaitSuccess(g, g.Hosts...)

	const up = "gatesync up --service --gateway wso2=/opt/apim --standby /srv/standby --http 0.0.0.0:7947"
	t.Log(gw1.Must(t, up+"; gatesync wait"))
	gw2.Must(t, up+" "+gw1.Address+" --token "+gw1.Must(t, `gatesync token 2>&1 | grep -om1 'gs1-[^ ]*'`))
	for _, h := range g.Hosts {
		h.Await(t, `curl -fsS 127.0.0.1:7947/readyz; test "$(COLUMNS=999 gatesync status | grep -c 'standby copy .* is current')" = 2`)
	}
	g.Must(t, "gatesync config set trees.server.standby_after 14s trees.tenants.standby_after 14s")
	release := func(h *booted.Host, version int, want string) {
		t.Helper()
		confirmed(g, h, writeAPI(apimAPIs, "orders", version)+"gatesync wait --timeout 4m")
		g.everywhere(apiVersion("orders"), want)
	}
	defer followReadiness(g, "ping", 1)()

	g.Must(t, "systemctl kill --signal=STOP files")
	awaitTurns(g, "/srv/standby/server")
	g.everywhere("readlink "+apimRepository+"/tenants", "/srv/standby/tenants")
	release(gw2, 2, "version 2.")

	g.Must(t, resumeServer)
	for _, h := range g.Hosts {
		h.Await(t, "gatesync move --back --dry-run")
		h.Must(t, "systemd-run --unit=back --remain-after-exit gatesync move --back") // it can outlast a script's time
	}
	awaitTurns(g, "/mnt/gw/server")
	g.everywhere("readlink "+apimRepository+"/tenants", "/mnt/gw/tenants")
	release(gw1, 3, "version 3.")
	g.everywhere("systemctl show --value --property=Result back; gatesync conflicts --json", "success\n[]")
	for _, h := range g.Hosts {
		t.Log(h.Must(t, `journalctl --no-hostname -u gatesync -u back | grep -E 'restart|killing|has moved|go along'; gatesync status`))
	}
}

const (
	standbySetUp = "docs/shared-mounts.md#Set up a mount with standby copies"
	resumeServer = "systemctl kill --signal=CONT files"
)
