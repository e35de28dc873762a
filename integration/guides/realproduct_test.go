package guides

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/booted"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// productStartTimeout is long, because several products start on one machine.
const productStartTimeout = 20 * time.Minute

// productUnit runs a product's own start script. The options of Java shorten the start.
const productUnit = `[Service]
User=wso2
Environment=JAVA_HOME=/shared/java "JAVA_OPTS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xverify:none"
ExecStart=/bin/sh /opt/%[1]s/bin/%[2]s
StandardOutput=truncate:/run/%[1]s.out
SuccessExitStatus=143
TimeoutStopSec=30
`

// realProduct is a server of WSO2 that whoever runs the test has unpacked.
type realProduct struct {
	name    string // of its service, and of its directory in /opt
	script  string // in bin, which starts it
	started string // what it prints when it has started
}

// install gives each host gatesync and its own copy of the product in dir. The service is not started.
func (p realProduct) install(g *guide, dir string) {
	g.t.Helper()
	java := cmp.Or(os.Getenv("JAVA_HOME"), "/usr/lib/jvm/default-java")
	for _, file := range []string{dir + "/bin/" + p.script, java + "/bin/java"} {
		if _, err := os.Stat(file); err != nil {
			g.t.Fatalf("%v: name the directory of the unpacked product, and in JAVA_HOME a JDK that it supports", err)
		}
	}

	for name, from := range map[string]string{p.name: dir, "java": java} {
		if out, err := exec.Command("cp", "-a", from+"/.", g.Shared+"/"+name).CombinedOutput(); err != nil {
			g.t.Fatalf("copying %s: %v\n%s", from, err, out)
		}
	}
	g.Must(g.t, fmt.Sprintf(`useradd --system --create-home wso2; cp -a /shared/%[1]s /opt/; rm -f /opt/%[1]s/wso2carbon.pid
		chown -R wso2: /opt/%[1]s; dpkg -i ~admin/gatesync_*.deb
		echo '%[2]s' >/etc/systemd/system/%[1]s.service; systemctl daemon-reload`, p.name, fmt.Sprintf(productUnit, p.name, p.script)))
}

// await waits until the product has started on some hosts.
func (p realProduct) awaitSuccess(g *guide, hosts ...*booted.Host) {
	g.t.Helper()
	output := "/run/" + p.name + ".out"
	for _, h := range hosts {
		daemontest.Poller{MaxInterval: 3 * time.Second}.Eventually(g.t, productStartTimeout, "the product starts", func() error {
			h.Must(g.t, "systemctl is-active "+p.name+" || { tail -n 30 "+output+"; false; }")
			return h.Run("tail -n 3 " + output + "; grep -q '" + p.started + "' " + output).Err()
		})
	}
}

// situation is a subtest on hosts whose products run.
type situation struct {
	name string
	play func(*guide)
}

// play runs the situations one after the other.
func (p realProduct) play(g *guide, situations []situation) {
	for _, s := range situations {
		g.t.Run(s.name, func(t *testing.T) {
			part := *g
			part.t = t
			t.Cleanup(func() { p.logAfterFailure(&part) })
			s.play(&part)
		})
	}
}

func (p realProduct) logAfterFailure(g *guide) {
	if !g.t.Failed() {
		return
	}
	log := "/opt/" + p.name + "/repository/logs/wso2carbon.log"
	for _, h := range g.Hosts {
		g.t.Log(h.Run("gatesync status || true; grep -v -e '^\tat ' -e LogMediator " + log + " | tail -n 25"))
	}
}
