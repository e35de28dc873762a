package guides

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

// sharePackage gives the hosts the Debian package as /shared/gatesync.deb.
func sharePackage(t *testing.T, network *booted.Network) {
	t.Helper()
	content, err := os.ReadFile(debianPackage)
	if err := errors.Join(err, os.WriteFile(filepath.Join(network.Shared, "gatesync.deb"), content, 0o644)); err != nil {
		t.Fatal(err)
	}
}

// A gateway that is ordered after gatesync-resync.service boots with current files, and also without a quorum.
func TestResyncBeforeTheGateway(t *testing.T) {
	t.Parallel()
	needs(t, "nginx", "/usr/sbin/nginx")
	network := booted.Start(t, 2)
	gw1, gw2 := network.Hosts[0], network.Hosts[1]
	sharePackage(t, network)
	const install = "dpkg -i /shared/gatesync.deb; systemctl enable --now nginx\n"
	gw1.Must(t, install+"gatesync up --service --gateway nginx; gatesync token | tail -1 | awk '{print $NF}' >/shared/token")
	gw2.Must(t, install+`gatesync up gw1 --token "$(cat /shared/token)" --service --gateway nginx | grep After=gatesync-resync.service
		mkdir -p /etc/systemd/system/nginx.service.d
		printf '%s\n' [Unit] {Wants,After}=gatesync-resync.service [Service] 'ExecStartPre=cp /etc/nginx/conf.d/a.conf /run/at-start' \
			>/etc/systemd/system/nginx.service.d/resync.conf
		systemctl daemon-reload; systemctl stop gatesync nginx`)

	t.Log("root's resync leaves a stopped service stopped, and able to start")
	gw1.Must(t, "echo '# one' >/etc/nginx/conf.d/a.conf; systemctl reload nginx")
	gw2.Must(t, `gatesync resync | grep 'the gateway does not run'; grep one /etc/nginx/conf.d/a.conf
		test "$(systemctl is-active gatesync)" = inactive; test -z "$(find /var/lib/gatesync ! -user gatesync)"`)

	t.Log("that counts as a resync, and the commands that it advises work, too")
	gw1.Await(t, "gatesync members | grep 'resync only'")
	gw2.Must(t, `test -e /var/lib/gatesync/upkeep.json; gatesync approve; test "$(systemctl is-active gatesync)" = inactive`)

	t.Log("a disabled service gets the rights for a new tree, and is neither started nor enabled")
	gw2.Must(t, `systemctl disable gatesync; gatesync trees add extra=/opt/extra
		systemctl show --property=ReadWritePaths gatesync | grep /opt/extra
		test "$(systemctl is-active gatesync)" = inactive; test "$(systemctl is-enabled gatesync)" = disabled
		gatesync resync; gatesync trees remove extra
		test -z "$(systemctl show --property=ReadWritePaths gatesync | grep /opt/extra)"; systemctl enable gatesync`)

	t.Log("the gateway boots with a change that its machine has missed")
	gw2.Shutdown(t)
	gw1.Must(t, "echo '# two' >/etc/nginx/conf.d/a.conf; systemctl reload nginx")
	gw2.Boot(t)
	gw2.Await(t, "systemctl is-active nginx")
	gw2.Must(t, `grep two /run/at-start; journalctl -u gatesync-resync | grep 'the gateway does not run'
		systemctl is-active gatesync; gatesync wait`)

	t.Log("it starts without a quorum")
	gw1.PowerOff(t)
	gw2.Reboot(t)
	gw2.Await(t, "systemctl is-active nginx")
	t.Log(gw2.Must(t, "grep two /run/at-start; systemctl is-active gatesync; journalctl -u gatesync-resync"))
	gw2.Must(t, "journalctl -u gatesync-resync | grep -E 'quorum|majority'")
}
