package kinds

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func TestCheckFollowsAGatewayThatWasStartedByHand(t *testing.T) {
	const haproxy = "haproxy\x00-W\x00-D\x00-f\x00/tree/new\x00-L\x00left\x00-sf\x001\x00"
	for _, c := range []struct{ started, check, want string }{
		{haproxy, "haproxy -c -f /copy/old", "OWN=1 haproxy -c -W -f /copy/new -L left"},
		{haproxy, "haproxy -c -dr -f /copy/old", "OWN=1 haproxy -c -dr -f /copy/old"},
		{haproxy, "script /copy", "OWN=1 script /copy"},
		{"haproxy\x00-f\x00/other", "haproxy -c -f /copy/old", "OWN=1 haproxy -c -f /copy/old"},
		{"nginx: master process nginx -g daemon off;", "nginx -t -g own;", "nginx -t -g own;"},
		{"sleep\x001", "haproxy -c", "haproxy -c"},
		{"nginx: master process nginx -g daemon off; -p / -c tree/new", "nginx -t -c /copy/old", "nginx -t -c /copy/new -p / -g daemon off;"},
	} {
		root := kindtest.Install(t, map[string]string{"pid": "7\n", "7/cmdline": c.started, "7/environ": "OWN=1\x00HAPROXY_MWORKER_REEXEC=1\x00"})
		check := kind.CheckRun{Args: strings.Fields(c.check), Tree: "/tree", Copy: "/copy"}
		run := AsGateway(t.Context(), system.Machine{Proc: root}, check, "", root+"/pid")
		if got := strings.Join(append(run.Env, run.Args...), " "); got != c.want {
			t.Errorf("%q: %s", c, got)
		}
	}
}

func TestCheckGetsTheEnvironmentOfAUnitWithAWrapper(t *testing.T) {
	root := kindtest.Install(t, map[string]string{
		"systemctl": "#!/bin/sh\necho 'LoadState=loaded\nEnvironment=A=1 B=1\nEnvironmentFiles=@/env/* (ignore_errors=yes)\n" +
			"ExecStart={ argv[]=/bin/wrapper ; ignore_errors=no }'",
		"env/1": "B=2\r\n#A=3\nexport A=4\nC = say \"hi\"\n",
		"env/2": "D=\"a \\\"b\\\" \\d\"\nE='two\nlines'\nF=one\\\nline",
	})
	m, check := system.Machine{Environ: []string{"PATH=" + root}}, kind.CheckRun{Args: []string{"haproxy", "-c", "-f", "/copy/a"}}
	run := AsGateway(t.Context(), m, check, "haproxy", "")
	const want = "A=1|B=2|C=say \"hi\"|D=a \"b\" \\d|E=two\nlines|F=oneline|haproxy|-c|-f|/copy/a"
	if got := strings.Join(append(run.Env, run.Args...), "|"); got != want {
		t.Errorf("got %q", got)
	}
}

func TestTheUnitChoosesTheProgramOfItsTest(t *testing.T) {
	m := system.Machine{Proc: kindtest.Install(t, map[string]string{
		"7/cmdline": "nginx: master process /opt/nginx", "7/status": "Uid:\t0\t0",
		"8/cmdline": "nginx: master process /opt/nginx", "8/status": "Uid:\t33\t33",
	})}
	for start, want := range map[string]string{
		"/sbin/nginx -p /web": "/sbin/nginx -t -p /web", "/sbin/haproxy": "", "wrapper\nMainPID=7": "/opt/nginx -t", "wrapper\nMainPID=8": "",
	} {
		args := TestOfUnit(m, kind.CheckRun{Args: []string{"/tmp/nginx", "-t"}, Copy: "/tree"}, "LoadState=loaded\nExecStart={ argv[]="+start)
		if got := strings.Join(args, " "); got != want {
			t.Errorf("%q: %s", start, got)
		}
	}
}

func TestOnlyTheGatewaysPlainTestIsListed(t *testing.T) {
	for check, want := range map[string]bool{
		"nginx -t -q -c {dir}/nginx.conf": true, "nginx -t -c/etc/nginx/nginx.conf": true, "haproxy -c -f {dir}": true,
		"nginx -t -g 'pid /a;'": false, "nginx -t '-gpid /a;'": false, "nginx -tg 'pid /a;'": false, "sh -c 'nginx -t'": false,
	} {
		tests := GatewayTests([]config.Tree{{Name: "a", Hooks: config.Hooks{Check: check, Apply: "systemctl reload edge"}}})
		if test, listed := tests["a"]; listed != want || listed && (test.Unit != "edge.service" || test.Command != check) {
			t.Errorf("%s: %v", check, tests)
		}
	}
}
