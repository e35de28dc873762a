package setup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
)

// find returns the plan on a machine whose programs and processes are below root.
func find(t *testing.T, root, flag string, o kind.Options) (Plan, error) {
	t.Helper()
	r, err := ParseRequest(flag)
	if err != nil {
		return Plan{}, err
	}
	o.Program = "gatesync"
	return Machine{Environ: []string{"PATH=" + root + "/bin"}, Proc: root + "/proc"}.Find(t.Context(), r, o)
}

func wantHooks(t *testing.T, p Plan, err error, root string, want ...string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	hooks, reloads := p.Trees[0].Hooks, p.Kind == "nginx" || p.Kind == "haproxy"
	if p.Trees[0].Rollout.AuthorFirst != reloads || (hooks.HealthWithin > 0) != reloads || hooks.HealthEvery == 0 {
		t.Errorf("the safeguards of %s: %+v", p.Kind, p.Trees[0])
	}
	if (hooks.Quiet == "evidence") != reloads || hooks.SkipUnread != reloads {
		t.Errorf("the waits of %s: %+v", p.Kind, hooks)
	}
	hooks.HealthWithin, hooks.HealthEvery, hooks.Quiet, hooks.SkipUnread = 0, 0, "", false
	if got := strings.ReplaceAll(strings.Join(hooks.Settings(), "\n"), root, "@"); got != strings.Join(want, "\n") {
		t.Errorf("the hooks are\n%s\nwant\n%s", got, strings.Join(want, "\n"))
	}
}

func TestNginx(t *testing.T) {
	var asked atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1); r.URL.Path != "/healthz" {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer server.Close()
	root := kindtest.Install(t, map[string]string{
		"bin/nginx":     "#!/bin/sh\necho 'nginx version: nginx/1.22.1 --prefix=@ --conf-path=@/etc/nginx.conf --pid-path=/nowhere'",
		"bin/systemctl": "#!/bin/sh\necho LoadState=loaded; echo ActiveState=active",
		"etc/nginx.conf": "pid @/nginx.pid; # pid /other;\nerror_log etc/error.log;\n" +
			"http { include nginx.conf.d/*; }",
		"etc/nginx.conf.d/a": "server { listen " + server.Listener.Addr().String() +
			`; location /ping { return 500 "}"; } location = /healthz { } }`,
	})
	p, err := find(t, root, "nginx", kind.Options{Service: true, DryRun: true})
	if err != nil || asked.Load() > 0 || !slices.Equal(p.Trees[0].Ignore, []string{"/error.log"}) {
		t.Errorf("a dry run has sent %d requests, and found %+v, %v", asked.Load(), p, err)
	}
	const check, pid = "check: @/bin/nginx -t -q -c {dir}/nginx.conf", "pid_file: @/nginx.pid"
	p, err = find(t, root, "nginx", kind.Options{Service: true})
	wantHooks(t, p, err, root, check, "apply: systemctl reload nginx", "health: gatesync probe sites @/nginx.pid", pid)
	p, err = find(t, root, "nginx", kind.Options{Health: "my-test"})
	wantHooks(t, p, err, root, check, "apply: @/bin/nginx -s reload", "health: my-test", pid)
}

func TestHAProxyFollowsItsUnit(t *testing.T) {
	root := kindtest.Install(t, map[string]string{
		"bin/haproxy": "#!/bin/sh\necho HAProxy version 2.6.12",
		"bin/systemctl": "#!/bin/sh\necho 'LoadState=loaded\nActiveState=active\n" +
			"Environment=CONFIG=/old PIDFILE=@/pid \"MORE=-S @/sock\"\n" +
			"EnvironmentFiles=@/default (ignore_errors=yes)\n" +
			"ExecStart={ path=haproxy ; argv[]=haproxy -Ws -f $CONFIG -f @/etc/conf.d -p $PIDFILE $MORE ; ignore_errors=no }'",
		"default":    "#CONFIG=/comment\nCONFIG=\"@/etc/lb.cfg\"\n",
		"etc/lb.cfg": "global\n  daemon\n",
	})
	p, err := find(t, root, "haproxy", kind.Options{Service: true})
	wantHooks(t, p, err, root, "check: @/bin/haproxy -c -W -f {dir}/lb.cfg -f {dir}/conf.d", "apply: systemctl reload haproxy",
		"health: gatesync probe sites @/pid", "pid_file: @/pid")
}

func TestHAProxyThatWasStartedByHand(t *testing.T) {
	root := kindtest.Install(t, map[string]string{
		"bin/haproxy":     "#!/bin/sh\n",
		"bin/systemctl":   "#!/bin/sh\necho 'LoadState=loaded\nExecStart=argv[]=haproxy -Ws -f @/etc/haproxy.cfg -p /unit.pid'",
		"proc/7/cmdline":  "haproxy\x00-f\x00@/etc/haproxy.cfg\x00-p\x00@/pid\x00",
		"etc/haproxy.cfg": "global\n",
	})
	p, err := find(t, root, "haproxy="+root+"/etc", kind.Options{Root: true})
	wantHooks(t, p, err, root, "check: @/bin/haproxy -c -f {dir}/haproxy.cfg",
		`apply: sh -c 'exec "$@" -sf $(cat "$0")' @/pid @/bin/haproxy -D -p @/pid -f @/etc/haproxy.cfg`,
		"health: gatesync probe sites @/pid")
}

func TestTomcat(t *testing.T) {
	root := kindtest.Install(t, map[string]string{
		"conf/catalina.properties": "port = 8085\n",
		"conf/server.xml": `<Server><Service><Connector port="8009" protocol="AJP/1.3"/><Connector port="${port}"/><Engine defaultHost="b">
			<Host name="a"/><Host name="b" appBase="${catalina.base}/apps" autoDeploy="false"/></Engine></Service></Server>`,
	})
	p, err := find(t, root, "tomcat="+root, kind.Options{DryRun: true})
	wantHooks(t, p, err, root, "check: gatesync probe wars {dir}", "health: http://127.0.0.1:8085/", "health_after: 15s")
	warnings := fmt.Sprint(p.Warnings)
	if p.Trees[0].Path != root+"/apps" || !strings.Contains(warnings, "autoDeploy") || !strings.Contains(warnings, "deployIgnore") {
		t.Errorf("%+v", p)
	}
}

func TestWSO2(t *testing.T) {
	files := map[string]string{
		carbon.ServerDir + "/synapse-configs/a.xml": "<a/>",
		"bin/version.txt":                 "WSO2 API Manager v3.2.0",
		"repository/conf/deployment.toml": "[server]\n#offset=0\noffset = 2\n[other]\noffset = 7\n",
		"proc/7/cmdline":                  "java\x00-Dcarbon.home=@\x00-DworkerNode=true\x00-Dprofile=api-key-manager\x00",
	}
	root := kindtest.Install(t, files)
	p, err := find(t, root, "wso2", kind.Options{DryRun: true})
	wantHooks(t, p, err, root, "check: gatesync probe synapse {dir}", "health: http://127.0.0.1:8282/services/Version",
		"health_after: 20s", "timeout: "+config.Duration(time.Minute).String())
	if p.Role != config.WSO2Worker || p.Trees[1].Path != root+"/repository/tenants" ||
		!strings.Contains(fmt.Sprint(p.Warnings), "key-manager") {
		t.Errorf("%+v", p)
	}
}

func TestWhatIsNotThereIsRefused(t *testing.T) {
	root := kindtest.Install(t, map[string]string{"bin/nginx": "#!/bin/sh\n", "bin/haproxy": "#!/bin/sh\n", "bin/systemctl": "#!/bin/sh\n"})
	for flag, want := range map[string]string{
		"kong": "use --tree", "nginx=": "is empty", "wso2": "wso2=/opt/apim", "wso2=" + root: "has no repository",
		"nginx=" + root: "has no nginx.conf", "haproxy=" + root: "has no haproxy.cfg", "tomcat=" + root: "has no conf/server.xml",
	} {
		if _, err := find(t, root, flag, kind.Options{DryRun: true}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", flag, err, want)
		}
	}
}
