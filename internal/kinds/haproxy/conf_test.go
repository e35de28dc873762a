package haproxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
)

func TestEachRouteIsAskedOrNamed(t *testing.T) {
	const front, at = "defaults\n mode http\nfrontend a\n bind *:80\n", "http://127.0.0.1:80"
	dir := kindtest.Install(t, map[string]string{"hosts.map": "# name, backend\nblog x\n"})
	for text, want := range map[string]string{
		front + "use_backend x if { hdr(host) -i shop }":                                                    "shop at " + at + "/",
		front + "acl h hdr_end(host) .shop\nacl p path_beg -i /v1.0\nuse_backend x if h p !{ method POST }": "www.shop at " + at + "/v1.0",

		front + "use_backend x if { path -m beg /a } || { path /b }": at + "/a",
		front + "use_backend %[req.hdr(host),lower,map(hosts.map)]":  "blog at " + at + "/",
		front + "use_backend x if { hdr(cookie) beta }":              "a use_backend x: " + string(webprobe.NoPattern),
		front + "http-request deny unless { src 10.0.0.0/8 }":        at + "/: " + string(webprobe.AllowList),
		front + "http-request deny if { src 10.0.0.0/8 }":            at + "/",

		"defaults web\n mode http\ndefaults db\n mode tcp\nfrontend a from web\n bind :80 accept-proxy": at + "/",
		"listen b\n mode http\n bind :::443 ssl crt x\n monitor-uri /up":                                "https://[::1]:443/up",
		front + "stats uri /stats":            at + "/stats",
		"frontend db\n mode tcp\n bind :5432": "db: " + string(webprobe.NotHTTP),
	} {
		first := parse(text).routes(dir, nil)[0]
		if got := strings.TrimSuffix(fmt.Sprintf("%s: %s", first.Site, first.Blind), ": "); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

func TestABackendAffectsOnlyItsRoutes(t *testing.T) {
	const text = "frontend a\n mode http\n bind :80\n use_backend x if { path_beg /x }\n default_backend y\n" +
		"backend y\n server s :1\nbackend x\n server s :"
	before, after := parse(text+"2").routes("/none", nil), parse(text+"3 # moved").routes("/none", nil)
	if before[0].Rule == after[0].Rule || before[1].Digests != after[1].Digests {
		t.Errorf("%+v has become %+v", before, after)
	}
}

func TestARateLimitIsRecognized(t *testing.T) {
	const text = "frontend a\n mode http\n bind :80\n http-request deny deny_status 503 if { sc_http_req_rate(0) gt 20 }"
	if limit := parse(text).routes("/none", nil)[0].Limit; limit == nil || limit.Status != 503 {
		t.Errorf("the limit is %+v", limit)
	}
}

func TestHAProxyCertificates(t *testing.T) {
	got := certificatesOf("crt-base /tls\nbind :443 ssl crt a.pem crt /b ca-file @system-ca crt $X # crt c\n", "/x")
	if !slices.Equal(got, []string{"/tls/a.pem", "/b"}) {
		t.Errorf("found %q", got)
	}
}

func TestOnlyAChangedCheckDelaysTheProbe(t *testing.T) {
	const text = "listen a\n mode http\n bind :80\n server s :1 check inter 3000\n"
	before := parse(text).routes("/none", nil)[0]
	for line, differs := range map[string]bool{"server t :2 check inter 3000": false, "option httpchk /up": true} {
		after := parse(text+line).routes("/none", nil)[0]
		if (after.Checks != before.Checks) != differs || after.CheckTime != 4*time.Second {
			t.Errorf("%s: %+v", line, after)
		}
	}
}

func TestARefusalThatLooksLikeAFailureIsNotProvoked(t *testing.T) {
	for rule, asked := range map[string]bool{
		"http-request silent-drop unless { src 10.0.0.1 }":           false,
		"tcp-request connection silent-drop if !{ src 10.0.0.1 }":    false,
		"http-request tarpit unless { src 10.0.0.1 }":                false,
		"http-request deny deny_status 503 unless { src 10.0.0.1 }":  false,
		"http-request deny unless { src 10.0.0.1 }":                  true,
		"http-request silent-drop if !{ src 10.0.0.1 } !{ path / }":  true,
		"http-request silent-drop if { src 10.0.0.1 }":               true,
		"http-request silent-drop unless { src 10.0.0.1 127.0.0.1 }": true,
	} {
		route := parse("listen a\n mode http\n bind :80\n"+rule).routes("/none", nil)[0]
		if (route.Use != webprobe.Never) != asked {
			t.Errorf("%s: its use is %d", rule, route.Use)
		}
	}
}

func TestOnlyALiteral503ClosesASite(t *testing.T) {
	for rule, want := range map[string]bool{
		"http-request return status 503":                                    true,
		"http-request deny deny_status 503":                                 true,
		"http-request return status 503 unless { path /health }":            true,
		"http-request return status 500":                                    false,
		"http-request return status 503 if { path_beg /admin }":             false,
		"http-request return status 503 if { nbsrv(app) eq 0 }":             false,
		"http-request return status 503 unless { nbsrv(app) gt 0 }":         false,
		"http-request deny deny_status 503 if { sc_http_req_rate(0) gt 9 }": false,
	} {
		if route := parse("listen a\n mode http\n bind :80\n server s :1\n"+rule).routes("/none", nil)[0]; route.Closed != want {
			t.Errorf("%s: closed is %v", rule, route.Closed)
		}
	}
}

func TestTheAnswersOfTheGatewayItselfAreKnown(t *testing.T) {
	for rule, want := range map[string]string{
		"redirect scheme https code 301 unless { hdr(X-Forwarded-Proto) https }": "[301] true",
		"http-request redirect location /login unless { cook(id) -m found }":     "[302] false",
		"http-request deny deny_status 401 unless { hdr(key) -m found }":         "[401] false",
		"http-request set-header X-Forwarded-Proto https":                        "[] false",
	} {
		route := parse("frontend a\n mode http\n bind :80\n"+rule).routes("/none", nil)[0]
		if got := fmt.Sprint(route.OwnAnswers, route.Forwarded); got != want {
			t.Errorf("%s: %s, want %s", rule, got, want)
		}
	}
}

func TestAConditionIsPartOfItsRoute(t *testing.T) {
	const text = "frontend f\n mode http\n bind :80\n acl a hdr(host) a\n acl b hdr(host) b\n use_backend x if a"
	before := parse(text).routes("/none", nil)[0]
	for more, differs := range map[string]bool{" b": true, " !b": true, " || b": false, "\n use_backend x if b": false} {
		if after := parse(text+more).routes("/none", nil)[0]; (after.Rule != before.Rule) != differs {
			t.Errorf("%q: the rule has changed: %t", more, !differs)
		}
	}
}

func TestServersWithoutACheckAreCounted(t *testing.T) {
	const text = "listen a\n mode http\n bind :80\n server s :1\n server t :2"
	for more, want := range map[string]int{"": 2, " check": 0, "\n default-server check": 0} {
		if got := parse(text+more).routes("/none", nil)[0].Unchecked; got != want {
			t.Errorf("%q: %d servers, want %d", more, got, want)
		}
	}
}

func TestASocketInsideAChrootIsNotKnown(t *testing.T) {
	const proxy, chroot = "listen a\n mode http\n bind :80\n server s ", "\nglobal\n chroot /var/lib/haproxy"
	for server, want := range map[string]string{
		"/app.sock":               "unix:/app.sock",
		"/app.sock" + chroot:      "",
		"unix@/app.sock" + chroot: "",
		"127.0.0.1:1" + chroot:    "127.0.0.1:1",
	} {
		if got := strings.Join(parse(proxy+server).routes("/none", nil)[0].Servers.Addresses, " "); got != want {
			t.Errorf("%q: the servers are %q, want %q", server, got, want)
		}
	}
}

func TestTheStateOfOneMachineStaysThere(t *testing.T) {
	const local = "defaults\n load-server-state-from-file local\n"
	for text, want := range map[string][]string{
		" server-state-file servers\n stats-file /etc/haproxy/counters\n": {"/state/servers", "/counters"},
		" stats-file counters\n": {"/counters"},
		local + "frontend in\nbackend a\nlisten b\nbackend c\n load-server-state-from-file none\n": {"/state/a", "/state/b"},
		local + "backend a\n server-state-file-name use-backend-name\n":                            {"/state/a"},
		local + "backend a\n server-state-file-name own\n":                                         {"/state/own"},
		"backend a\n": nil,
	} {
		conf := parse("global\n server-state-base state\n" + text)
		if got := plan(facts{dir: "/etc/haproxy", conf: conf}, kind.Options{}).Trees[0].Ignore; !slices.Equal(got, want) {
			t.Errorf("with %q, the tree ignores %q, want %q", text, got, want)
		}
	}
}
