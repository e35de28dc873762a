package guides

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

// verdictHost boots a machine with the package, and runs a script there.
func verdictHost(t *testing.T, script string) *booted.Host {
	network := booted.Start(t, 1)
	if out, err := exec.Command("cp", debianPackage, network.Shared).CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	network.Hosts[0].Must(t, "dpkg -i /shared/*.deb; mkdir /root/release\n"+script+`
gatesync up --service --name gw1 --listen 127.0.0.1:7946 --gateway $GATEWAY --health true
gatesync config set trees.${GATEWAY%=*}.hooks.timeout 2m; gatesync wait --timeout 3m`)
	return network.Hosts[0]
}

// wantVerdict publishes a file, and then asks the gateway about it. The check must agree with the gateway.
func wantVerdict(t *testing.T, h *booted.Host, name, text, gateway string, valid bool) {
	t.Helper()
	h.Must(t, "cat >/root/release/"+name+" <<'END'\n"+text+"\nEND")
	ours := h.Run("gatesync publish --timeout 3m --from /root/release " + name)
	theirs := h.Run(gateway)
	refused := regexp.MustCompile(`refuses it: (nginx: \[emerg|\[ALERT)`).MatchString(ours.String())
	if (theirs.Err() == nil) != valid || (ours.Err() == nil) != valid || refused == valid || strings.Contains(ours.String(), "super-user") {
		t.Errorf("%s\nvalid: %t\ngatesync: %s\nthe gateway: %s", text, valid, ours, theirs)
	}
}

func TestCheckAgreesWithNginx(t *testing.T) {
	t.Parallel()
	needs(t, "nginx-light", "/usr/sbin/nginx")
	const base = "pid run/nginx.pid; error_log logs/error.log; events {} "
	const start = "/usr/sbin/nginx -p /opt/web -c conf/nginx.conf -g 'daemon on;'"
	h := verdictHost(t, `GATEWAY=nginx=/opt/web; mkdir -p /opt/web/conf /opt/web/logs /opt/web/run /srv/cache /srv/sockets
echo '`+base+`' >/opt/web/conf/nginx.conf; echo 'user www-data;' >/opt/web/known; echo 'user absent;' >/opt/web/unknown
printf '%s\n' '[Service]' Type=forking PIDFile=/opt/web/run/nginx.pid "ExecStart=`+start+`" \
  'ExecReload=/bin/kill -HUP $MAINPID' >/etc/systemd/system/nginx.service
systemctl daemon-reload; systemctl start nginx`)
	const asRoot = `unshare -m sh -c "mount --bind /root/release /opt/web/conf && ` + start + ` -t"`
	for text, valid := range map[string]bool{
		"user absent;": false, "user www-data absent;": false, "user 33;": false, "user root; user root;": false,
		"include ../known;": true, "include ../unknown;": false, "include ../missing;": false,
		"daemon off;": false, "user www-data; typo;": false,
		"http { proxy_cache_path /srv/cache/a keys_zone=a:1m; proxy_temp_path spool; access_log logs/new.log; }": true,
		"http { server { listen unix:/srv/sockets/a; } }":                                                        true,
		"http { proxy_cache_path /srv/missing/a keys_zone=a:1m; }":                                               false,
		"http { access_log missing/a.log; }":                                                                     false,
		"http { server { return 200 $unknown; } }":                                                               false,
	} {
		wantVerdict(t, h, "nginx.conf", base+text, asRoot, valid)
	}
}

func TestCheckAgreesWithHAProxy(t *testing.T) {
	t.Parallel()
	needs(t, "haproxy", "/usr/sbin/haproxy")
	h := verdictHost(t, "GATEWAY=haproxy; systemctl start haproxy")
	// The variables and arguments change after the set-up. A second unit with the same ones reloads the release.
	h.Must(t, `echo 'backend extra' >/etc/extra.cfg
printf '%s\n' OWN=127.0.0.1:81 '#GONE=127.0.0.1:82' 'EXTRAOPTS="-L left -f /etc/extra.cfg"' >>/etc/default/haproxy
cp /etc/haproxy/haproxy.cfg /root/release
sed 's|/etc/haproxy/|/root/release/|; s|/run/haproxy.pid|/run/twin.pid|' \
  /lib/systemd/system/haproxy.service >/etc/systemd/system/twin.service
systemctl daemon-reload; systemctl restart haproxy; systemctl start twin`)
	const base = "defaults\n mode http\n timeout client 1s\n timeout server 1s\n timeout connect 1s\nfrontend web\n bind \"${OWN}\"\n"
	for text, valid := range map[string]bool{
		" default_backend extra": true, " default_backend absent": false, ` bind "${GONE}"`: false, "global\n user absent": false,
		" errorfile 503 errors/503.http": false, " errorfile 503 etc/haproxy/errors/503.http": true,
		".if streq(\"$HAPROXY_LOCALPEER\",left)\n typo\n.endif": false,
	} {
		wantVerdict(t, h, "haproxy.cfg", base+text, "systemctl reload twin", valid)
	}
}
