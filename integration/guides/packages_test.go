package guides

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

// packagesScript puts the packages into the directory $1: those of the release $3 into old, and
// those of the program in the Debian package $2 into new.
const packagesScript = `
mkdir "$1/new" "$1/source"
cp "$2" "$1/new/"
dpkg-deb --extract "$2" "$1/unpacked"
PROGRAM=$1/unpacked/usr/bin/gatesync OUT=$1/new FORMATS=rpm dist/packages/build
git archive "$3" | tar -xf - -C "$1/source"
tools/pins set "$1/source"
CGO_ENABLED=0 VERSION=$3 ARCHS=$(go env GOARCH) "$1/source/dist/packages/build"
mv "$1/source/bin/packages" "$1/old"`

// packageShell has the commands that the steps of a life cycle use.
const packageShell = `set -o pipefail
units=/etc/systemd/system
up() { gatesync up --service --tree conf=/srv/conf; }
pid() { systemctl show --property=MainPID --value gatesync; }
state() { echo "$(systemctl is-enabled gatesync 2>/dev/null) $(systemctl is-active gatesync)"; }
is() { [ "$1" = "$2" ] || { echo "got '$1', want '$2'"; false; }; }
commits() {
  echo "$1" >"/srv/conf/$1"
  timeout 60 bash -c 'until gatesync log | grep -w "$0"; do sleep 0.2; done' "$1"
}
leftovers() { find $units /var/lib/systemd /var/lib/misc -path '*gatesync*' ! -type d | sort; }
`

type lifeCycleStep struct{ name, script string }

// Both packages are installed, upgraded from the last release, removed and purged, with their real package managers.
//
//test:large packages
func TestPackageLifeCycle(t *testing.T) {
	t.Parallel()
	const release = "b88d105a"
	needs(t, "rpm", "/usr/bin/rpm")
	needs(t, "systemd", "/lib/systemd/systemd")
	network := booted.Start(t, 2)
	build := exec.CommandContext(t.Context(), "bash", "-ec", packagesScript, "bash", network.Shared, debianPackage, release)
	build.Dir = repository
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the packages: %v\n%s", err, out)
	}
	run := func(format string, host *booted.Host, commands string, steps ...[]lifeCycleStep) {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			for _, group := range steps {
				for _, step := range group {
					if r := host.Run(packageShell + commands + "\nset -x\n" + step.script); r.Code != 0 {
						t.Fatalf("%s:\n%s\n%s", step.name, strings.TrimSpace(r.Output), host.Run("journalctl -n 30 -u gatesync").Output)
					}
				}
			}
		})
	}
	run("deb", network.Hosts[0], `
		add() { dpkg --refuse-downgrade --install /shared/$1/*.deb; }
		purge() { dpkg --purge gatesync; }`, upgradeSteps(), debianSteps(), purgeSteps())
	// Debian's rpm knows of no installed package, hence --nodeps.
	run("rpm", network.Hosts[1], `
		add() { rpm --upgrade --replacepkgs --nodeps /shared/$1/*.rpm; }
		purge() { rpm --erase gatesync; }`, upgradeSteps(), purgeSteps(), presetSteps())
}

func upgradeSteps() []lifeCycleStep {
	return []lifeCycleStep{
		{"a package that was never used leaves nothing", `
			add new; is "$(stat -c '%U %a' /var/lib/gatesync)" 'gatesync 700'; is "$(pid)" 0
			purge; is "$(leftovers)" ''; test ! -e /var/lib/gatesync`},
		{"the release runs", `mkdir -p /srv/conf; add old; up; commits first`},
		{"an upgrade restarts the service", `
			before=$(pid); add new; is "$(state)" 'enabled active'; test "$(pid)" != "$before"
			cmp "/proc/$(pid)/exe" /shared/unpacked/usr/bin/gatesync; commits upgraded
			up; commits regenerated; is "$(systemd-analyze verify --man=no gatesync.service 2>&1 | grep gatesync)" ''`},
		{"a stopped service stays stopped", `systemctl stop gatesync; add new; is "$(state)" 'enabled inactive'`},
		{"a disabled service stays disabled", `systemctl disable gatesync; add new; is "$(state)" 'disabled inactive'`},
		{"a masked service stays masked", `
			systemctl mask gatesync; add new; is "$(state)" 'masked inactive'
			systemctl unmask gatesync; systemctl enable --now gatesync`},
	}
}

func debianSteps() []lifeCycleStep {
	return []lifeCycleStep{
		{"policy-rc.d forbids a restart", `
			printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
			before=$(pid); add new; is "$(pid)" "$before"; mv /usr/sbin/policy-rc.d /root/`},
		{"a removal stops the service", `dpkg --remove gatesync; is "$(pid)" 0`},
		{"it runs again after an installation", `add new; is "$(state)" 'enabled active'; commits reinstalled`},
		{"policy-rc.d forbids a start", `
			dpkg --remove gatesync; cp /root/policy-rc.d /usr/sbin/; add new; is "$(state)" 'enabled inactive'; rm /usr/sbin/policy-rc.d`},
		{"a disabled service stays disabled over a removal", `
			systemctl disable gatesync; dpkg --remove gatesync; add new; is "$(state)" 'disabled inactive'; systemctl enable --now gatesync`},
	}
}

func purgeSteps() []lifeCycleStep {
	return []lifeCycleStep{
		{"a purge leaves what the operator made, and the node", `
			printf '[Service]\nNice=1\n' >$units/gatesync.service.d/override.conf
			purge 2>&1 | grep '/var/lib/gatesync was kept'; is "$(pid)" 0
			is "$(leftovers)" $units/gatesync.service.d/override.conf; is "$(cat /srv/conf/first)" first`},
		{"the node returns with its history", `add new; up; commits returned; gatesync log | grep -w first; purge`},
		{"no running systemd is needed", `
			unshare --mount bash -ec "mount -t tmpfs run /run; $(declare -f add purge); add new; add new; purge"
			is "$(leftovers)" $units/gatesync.service.d/override.conf`},
	}
}

func presetSteps() []lifeCycleStep {
	return []lifeCycleStep{
		{"an installation follows the presets, and starts nothing", `
			mkdir -p /etc/systemd/system-preset
			for preset in enable disable; do
				echo "$preset gatesync.service" >/etc/systemd/system-preset/00-test.preset
				add new; is "$(state)" "${preset}d inactive"; purge
			done`},
	}
}
