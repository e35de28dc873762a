package tomcat

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func serverWith(connector string) string {
	return `<Server><Service>` + connector + `<Engine><Host name="localhost"/></Engine></Service></Server>`
}

// runIn shows a process of the Tomcat in a base, and returns its machine.
func runIn(t *testing.T, base string, args ...string) system.Machine {
	write(t, base+"/proc/7/cmdline", strings.Join(append([]string{"java", "-Dcatalina.base=" + base}, args...), "\x00")+"\x00")
	return system.Machine{Proc: base + "/proc", Environ: []string{"PATH=" + base}}
}

func TestAPortIsFoundWhereverTomcatFindsIt(t *testing.T) {
	const environment = "org.apache.tomcat.util.digester.PROPERTY_SOURCE=org.apache.tomcat.util.digester.EnvironmentPropertySource"
	for name, c := range map[string]struct {
		argument, file, content string
		want                    string
	}{
		"an argument":         {argument: "-Dport=81", want: "81"},
		"the file wins":       {argument: "-Dport=81", file: "conf/catalina.properties", content: "port: 8\\\n  2", want: "82"},
		"a nested variable":   {argument: "-Dfirst=83", file: "conf/catalina.properties", content: "port=${first}", want: "83"},
		"a file of arguments": {argument: "@options", file: "options", content: "-Xmx1g\n-Dport=84\n", want: "84"},
		"Java's environment":  {argument: "start", file: "proc/7/environ", content: "JDK_JAVA_OPTIONS=-Dport=85\x00", want: "85"},
		"a variable":          {argument: "-D" + environment, file: "proc/7/environ", content: "port=86\x00", want: "86"},
		"a stopped Tomcat":    {file: "bin/setenv.sh", content: "CATALINA_OPTS=\"$CATALINA_OPTS -Dport=87\"\n# -Dport=1\n", want: "87"},
		"a computed value":    {file: "bin/setenv.sh", content: "CATALINA_OPTS=-Dport=8$NUMBER\n"},
		"an unused variable":  {argument: "start", file: "proc/7/environ", content: "port=86\x00"},
	} {
		base := kindtest.Install(t, map[string]string{"conf/server.xml": serverWith(`<Connector port="${port}"/>`)})
		if c.file != "" {
			write(t, base+"/"+c.file, c.content)
		}
		m := system.Machine{Proc: base}
		if c.argument != "" {
			m = runIn(t, base, c.argument)
		}

		got := ""
		if address := findInstallation(m, []string{base + "/webapps"}, installation{}).loopbackURL(); address != nil {
			got = address.Port()
		}
		if got != c.want {
			t.Errorf("%s: the port is %q, want %q", name, got, c.want)
		}
	}
}

func TestTheLogsAreFoundWhereverTomcatWritesThem(t *testing.T) {
	const settings = `handlers = 1a.org.apache.juli.AsyncFileHandler, 2b.org.apache.juli.FileHandler
.handlers = java.util.logging.ConsoleHandler, \
    1a.org.apache.juli.AsyncFileHandler
1a.org.apache.juli.AsyncFileHandler.directory: ${site}/log
1a.org.apache.juli.AsyncFileHandler.prefix = server-
2b.org.apache.juli.FileHandler.prefix = host
2b.org.apache.juli.FileHandler.rotatable = false
org.apache.catalina.core.ContainerBase.[Catalina].[localhost].handlers = 2b.org.apache.juli.FileHandler
`
	base := kindtest.Install(t, map[string]string{
		"conf/server.xml": serverWith(""), "site/logging": settings, "site/console": "",
		"site/log/server-2027-01-02.log": "", "logs/catalina.2027-01-03.log": "", "logs/host.log": "",
	})
	expect := func(files []logFile, want string) {
		t.Helper()
		if log, err := logIn(files); err != nil || log.Path != base+want {
			t.Errorf("it finds %q instead of %s: %v", log.Path, want, err)
		}
	}
	find := func(m system.Machine) logPlaces {
		return findInstallation(m, []string{base + "/webapps"}, installation{}).logs
	}

	logs := find(runIn(t, base, "-Dsite="+base+"/site", "-Djava.util.logging.config.file="+base+"/site/logging"))
	expect(logs.main, "/site/log/server-2027-01-02.log")
	expect(logs.host, "/logs/host.log")

	m := runIn(t, base, "start")
	expect(find(m).main, "/logs/catalina.2027-01-03.log")

	err := errors.Join(os.RemoveAll(base+"/logs"), os.Mkdir(base+"/proc/7/fd", 0o755), os.Symlink(base+"/site/console", base+"/proc/7/fd/2"))
	if err != nil {
		t.Fatal(err)
	}
	expect(find(m).main, "/site/console")
}

func TestALineOfTheHostsLogBelongsToTheDeploymentOfItsTime(t *testing.T) {
	at := func(second int, level, source, text string) string {
		return strings.Replace(daily(level, source, text), "10:00:00", fmt.Sprint("10:00:0", second), 1) + "\n"
	}
	const begin = "Deploying web application archive [/webapps/shop.war]"
	base := kindtest.Install(t, map[string]string{
		"logs/catalina.2027-01-03.log":  at(1, "INFO", deployer, begin) + at(3, "INFO", deployer, begin),
		"logs/localhost.2027-01-03.log": at(2, "SEVERE", "core."+servletStart, "Servlet [api] in web application [/shop] threw load() exception"),
	})

	for hasBegun, want := range map[bool][]verb{true: {begins, losesServlet, begins}, false: {begins, begins}} {
		events, _, err := readLogs(stockPlaces(base), readings{HasBegun: hasBegun}, &parser{isTree: func(string) bool { return true }})
		if got := lists.Map(events, func(e event) verb { return e.verb }); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, want %v: %v", got, want, err)
		}
	}
}

func TestTheFailureOfAnotherHostsDeploymentIsNotRead(t *testing.T) {
	deployment := func(dir string) string {
		return daily("INFO", deployer, "Deploying ["+dir+"/ROOT.war]") + "\n" + daily("SEVERE", starter, "Context [] startup failed") + "\n" +
			daily("INFO", deployer, "Deployment of ["+dir+"/ROOT.war] has finished in [9] ms") + "\n"
	}
	events := eventsIn(deployment("/other") + deployment("/webapps"))
	if got := lists.Map(events, func(e event) verb { return e.verb }); !slices.Equal(got, []verb{begins, fails, ends}) {
		t.Errorf("got %v", events)
	}
}

func TestTheSetUpWarnsIfNothingCanBeConfirmed(t *testing.T) {
	for argument, warns := range map[string]bool{"start": true, "-Dport=8080": false} {
		base := kindtest.Install(t, map[string]string{"conf/server.xml": serverWith(`<Connector port="${port}"/>`), "webapps/.keep": ""})
		m := runIn(t, base, argument)
		p, err := Gateway{}.Find(t.Context(), m, base, kind.Options{DryRun: true})
		if err != nil {
			t.Fatal(err)
		}

		for _, said := range []string{fmt.Sprint(p.Warnings), fmt.Sprint(Gateway{}.Advise(t.Context(), m, p.Trees[0]))} {
			if namesRemedy := strings.Contains(said, "${port}") && strings.Contains(said, "catalina.properties"); namesRemedy != warns {
				t.Errorf("with %s, it says %s", argument, said)
			}
		}
	}
}

func TestATomcatWithOnlyAJPGetsAHealthHook(t *testing.T) {
	const ajp = `<Connector port="8009" protocol="AJP/1.3"/>`
	for connectors, isPinged := range map[string]bool{ajp: true, ajp + `<Connector port="8080"/>`: false} {
		base := kindtest.Install(t, map[string]string{"conf/server.xml": serverWith(connectors)})
		p, err := Gateway{}.Find(t.Context(), runIn(t, base), base, kind.Options{DryRun: true, Program: "gatesync"})
		if err != nil {
			t.Fatal(err)
		}

		earlier := config.Tree{Path: base + "/webapps", Hooks: config.Hooks{HealthAfter: config.Duration(deployDelay)}}
		for _, hook := range []string{p.Trees[0].Hooks.Health, Gateway{}.PresentHealth(earlier)} {
			if strings.HasSuffix(hook, " probe ajp 127.0.0.1:8009") != isPinged {
				t.Errorf("%s gets the hook %q", connectors, hook)
			}
		}
	}
}

func TestOnlyAPongPassesTheProbeOfAJP(t *testing.T) {
	for reply, passes := range map[string]bool{"AB\x00\x01\x09": true, "HTTP/1.1 400": false, "": false} {
		port, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		served := make(chan error)
		go func() { served <- replyOnce(port, reply) }()

		if err := ProbeAJP(t.Context(), port.Addr().String()); (err == nil) != passes {
			t.Errorf("%q gives %v", reply, err)
		}
		if err := errors.Join(<-served, port.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

func replyOnce(port net.Listener, reply string) error {
	conn, err := port.Accept()
	if err != nil {
		return err
	}
	_, readErr := io.ReadFull(conn, make([]byte, 5))
	_, writeErr := io.WriteString(conn, reply)
	return errors.Join(readErr, writeErr, conn.Close())
}
