package guides

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

func TestUpReachesItsStateOrFails(t *testing.T) {
	t.Parallel()
	network := booted.Start(t, 1)
	h := network.Hosts[0]
	content, err := os.ReadFile(debianPackage)
	if err := errors.Join(err, os.WriteFile(filepath.Join(network.Shared, "gatesync.deb"), content, 0o644)); err != nil {
		t.Fatal(err)
	}
	h.Must(t, `dpkg -i /shared/gatesync.deb; systemctl start nginx
systemd-run --unit=foreground gatesync up --listen 127.0.0.1:7946 --tree nginx=/etc/nginx,preset=nginx`)
	h.Await(t, "gatesync wait")
	const fails = `fails() { why=$1; shift; if gatesync "$@" >/tmp/out 2>&1; then return 1; fi; cat /tmp/out; grep -q "$why" /tmp/out; }; `
	h.Must(t, fails+`fails 'outside the service' up --service
systemctl stop foreground; gatesync up --service --gateway nginx; gatesync wait --timeout 2m
gatesync config get trees.nginx.rollout.author_first | grep true
systemctl stop gatesync; fails 'belongs to the service' up; fails 'belongs to the service' run
gatesync config set trees.nginx.hooks.check false`)
	h.Await(t, fails+"fails 'check refuses' up --service")
	h.Must(t, "gatesync config set trees.nginx.hooks.check true; gatesync up --service")
}
