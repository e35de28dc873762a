package guides

import "testing"

// checkHelpers publish a file for conf.d, which the check must pass in the gateway's unit, or refuse with a message.
const checkHelpers = `mkdir -p /root/release/conf.d
try() { echo "$1" >/root/release/conf.d/a.conf; gatesync publish --timeout 2m --from /root/release conf.d/a.conf 2>&1; }
passes() { try "$1"; if gatesync status --json | grep 'in the sandbox'; then false; fi; }
refuses() { if try "$1" >/root/said; then false; fi; cat /root/said; grep "refuses it: .*$2" /root/said; }
`

func TestCheckRunsLikeTheGatewaysUnit(t *testing.T) {
	t.Parallel()
	needs(t, "nginx-light", "/usr/sbin/nginx")
	h := verdictHost(t, `GATEWAY=nginx; mkdir -p /etc/systemd/system/nginx.service.d /srv/real /srv/seen /srv/logs /srv/closed
touch /srv/real/a; echo '# secret' >/etc/secret
printf '%s\n' '[Service]' BindPaths=/srv/real:/srv/seen ReadOnlyPaths=/srv/closed LimitNOFILE=200 PrivateTmp=yes RuntimeDirectory=web \
  ExecReload= 'ExecReload=/bin/kill -HUP $MAINPID' \
  'Environment="A=b c" B=$6$salt' \
  LoadCredential=secret:/etc/secret 'ExecStartPre=/bin/touch /tmp/own' >/etc/systemd/system/nginx.service.d/own.conf
echo 'proxy_cache_path /srv/cache keys_zone=a:1m; server { listen unix:/run/web/s; access_log /srv/logs/a; return 200; }' \
  >/etc/nginx/conf.d/site.conf
systemctl daemon-reload; systemctl start nginx`)
	h.Must(t, checkHelpers+`passes 'include /srv/seen/a; include /tmp/own; include /run/credentials/nginx.service/secret;'
refuses 'access_log /srv/closed/a;' Read-only
refuses "$(seq -f 'access_log /srv/logs/%g;' 300)" 'Too many open files'
refuses 'include /var/lib/gatesync/node.json;' 'No such file'
passes '# empty'`)

	t.Log("a refused edit does not disturb the gateway")
	h.Must(t, `state() { cat /run/nginx.pid; stat -c '%n %i %U %a' /run/web/s /srv/cache /var/lib/nginx/*; }; before=$(state)
sed 's/^user .*/user nobody nogroup;/; s|/var/log/nginx/access|/missing/access|' /etc/nginx/nginx.conf >/root/release/nginx.conf
(gatesync publish --from /root/release nginx.conf 2>&1 || true) | grep 'refuses it: .*/missing/'
test "$(state)" = "$before"; curl -fsS --unix-socket /run/web/s http://site/`)

	t.Log("status blames the check only if it refuses the running files, or times out")
	h.Must(t, "echo 'typo;' >/etc/nginx/conf.d/typo.conf; "+finishEdit)
	h.Await(t, "COLUMNS=1000 gatesync status | grep 'unknown directive'")
	h.Must(t, "if COLUMNS=1000 gatesync status | grep 'also refuses'; then false; fi")
	h.Must(t, "mv /srv/logs /srv/away; echo >/etc/nginx/conf.d/typo.conf; "+finishEdit)
	h.Await(t, "COLUMNS=1000 gatesync status | grep 'the check also refuses the files that the gateway is running'")
	h.Must(t, `mv /srv/away /srv/logs; gatesync wait --timeout 2m; gatesync config set trees.nginx.hooks.timeout 3s
mkfifo /srv/pipe; echo 'include /srv/pipe;' >/etc/nginx/conf.d/typo.conf; `+finishEdit)
	h.Await(t, "COLUMNS=1000 gatesync status | grep 'config set trees.nginx.hooks.timeout'")
	h.Must(t, "rm /etc/nginx/conf.d/typo.conf; gatesync config set trees.nginx.hooks.timeout 2m; gatesync wait --timeout 2m")
	h.Await(t, `test -z "$(systemctl list-units --all --no-legend 'gatesync-test-*')$(ls /run/gatesync-hooks)"`)

	t.Log("a unit that lists no test keeps the sandbox")
	h.Must(t, checkHelpers+`sed -i '/^Environment=/d; /^RuntimeDirectory/d' /etc/systemd/system/gatesync-hooks@.service
systemctl daemon-reload; systemctl restart gatesync; gatesync wait --timeout 2m
(gatesync doctor || true) | grep 'runs in the sandbox'
try '# valid'; refuses 'include /srv/seen/a;' 'No such file'`)
}

func TestCheckRunsAsTheGatewaysUser(t *testing.T) {
	t.Parallel()
	needs(t, "nginx-light", "/usr/sbin/nginx")
	h := verdictHost(t, `GATEWAY=nginx; mkdir -p /etc/systemd/system/nginx.service.d; install -m 600 /dev/null /etc/closed
printf '%s\n' '[Service]' User=www-data AmbientCapabilities=CAP_NET_BIND_SERVICE ProtectSystem=strict RuntimeDirectory=web \
  LogsDirectory=nginx StateDirectory=nginx PIDFile=/run/web/pid >/etc/systemd/system/nginx.service.d/own.conf
sed -i 's|^pid .*|pid /run/web/pid;|' /etc/nginx/nginx.conf; systemctl daemon-reload; systemctl start nginx`)
	h.Must(t, checkHelpers+`gatesync rules set --tree nginx ignore+=/local; gatesync wait --timeout 2m; touch /etc/nginx/local
passes 'server { listen 81; include local; access_log /var/log/nginx/new.log; }'
refuses 'include /etc/closed;' 'Permission denied'`)
}
