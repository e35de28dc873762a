package guides

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

func TestJoinersHealthFitsTheClustersFiles(t *testing.T) {
	t.Parallel()
	network := booted.Start(t, 3)
	content, err := os.ReadFile(debianPackage)
	if err := errors.Join(err, os.WriteFile(filepath.Join(network.Shared, "gatesync.deb"), content, 0o644)); err != nil {
		t.Fatal(err)
	}
	const up = "dpkg -i /shared/gatesync.deb; systemctl start nginx; gatesync up --service "
	first := network.Hosts[0]
	first.Must(t, "echo 'server { listen 81; return 200; }' >/etc/nginx/sites-available/default; "+up+"--gateway nginx")
	first.Await(t, "gatesync wait")
	join := up + first.Address + " --token " + strings.TrimSpace(first.Must(t, "gatesync token --uses 2 2>/dev/null"))
	const healthIs = "; gatesync config get trees.nginx.hooks.health | grep -F "
	network.Hosts[1].Must(t, join+healthIs+"'probe sites'; gatesync probe sites /run/nginx.pid")
	network.Hosts[2].Must(t, join+" --gateway nginx --health http://127.0.0.1:81/own"+healthIs+"/own")
	first.Await(t, "gatesync wait")

	h := network.Hosts[1]
	h.Must(t, "rm -r /etc/nginx")
	h.Await(t, "(gatesync restore 2>&1 || true) | grep 'mkdir -p /etc/nginx'")
	h.Must(t, "mkdir -p /etc/nginx")
	h.Await(t, "gatesync restore && gatesync wait && nginx -t")
}

func TestHealthFitsWithoutTheService(t *testing.T) {
	t.Parallel()
	network := booted.Start(t, 3)
	content, err := os.ReadFile(debianPackage)
	if err := errors.Join(err, os.WriteFile(filepath.Join(network.Shared, "gatesync.deb"), content, 0o644)); err != nil {
		t.Fatal(err)
	}
	const install, gs = "dpkg -i /shared/gatesync.deb; systemctl start nginx; ", "gatesync --data-dir /root/node "
	first, second, third := network.Hosts[0], network.Hosts[1], network.Hosts[2]
	first.Must(t, "echo 'server { listen 81; return 200; }' >/etc/nginx/sites-available/default; "+
		install+"gatesync up --service --gateway nginx --http 0.0.0.0:7947")
	first.Await(t, "gatesync wait")
	first.Must(t, "gatesync token 2>&1 | grep -e '--gateway nginx.* --http 0.0.0.0:7947'")
	member := first.Address + " --gateway nginx --token " + strings.TrimSpace(first.Must(t, "gatesync token --uses 2 2>/dev/null"))
	const asked = gs + "wait && grep -rqF http://127.0.0.1:81/ /root/node" // the record of the sites that have answered
	second.Must(t, install+"systemd-run "+gs+"up "+member)
	second.Await(t, asked)

	third.Must(t, install+gs+"join "+member+"; systemctl stop nginx; systemd-run "+gs+"run")
	third.Await(t, "grep 'listen 81' /etc/nginx/sites-available/default")
	third.Await(t, "("+gs+"status || true) | grep 'Start the gateway'")
	third.Await(t, "systemctl start nginx")
	third.Await(t, asked)
	first.Await(t, "gatesync wait")
}

func TestATreeIsConnectedWhenTheConfigurationNamesIt(t *testing.T) {
	t.Parallel()
	network := booted.Start(t, 2)
	content, err := os.ReadFile(debianPackage)
	if err := errors.Join(err, os.WriteFile(filepath.Join(network.Shared, "gatesync.deb"), content, 0o644)); err != nil {
		t.Fatal(err)
	}
	const up = "dpkg -i /shared/gatesync.deb; systemctl start nginx; gatesync up --service --gateway nginx --tree certs=/srv/tls "
	first := network.Hosts[0]
	first.Must(t, up)
	network.Hosts[1].Must(t, up+first.Address+" --token "+strings.TrimSpace(first.Must(t, "gatesync token 2>/dev/null")))
	first.Must(t, "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop -keyout /srv/tls/key -out /srv/tls/crt")
	first.Await(t, "gatesync wait")
	first.Must(t, "echo 'ssl_certificate /srv/tls/crt; ssl_certificate_key /srv/tls/key;' >/etc/nginx/conf.d/tls.conf; "+finishEdit)
	for _, h := range network.Hosts {
		h.Await(t, "gatesync config get trees.certs.hooks.shared_with | grep -x nginx")
	}
}
