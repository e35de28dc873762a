package tomcat

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func eventsIn(log string) (events []event) {
	p := parser{isTree: func(dir string) bool { return dir == "/webapps" }}
	for line := range strings.SplitSeq(log, "\n") {
		if e, tells := p.parse(line); tells {
			events = append(events, e)
		}
	}
	return events
}

func stockPlaces(base string) logPlaces { return logPlacesOf(base, launch{}, "Catalina", "localhost") }

func daily(level, source, text string) string {
	return "03-Jan-2027 10:00:00.100 " + level + " [Catalina-utility-1] org.apache.catalina." + source + " " + text
}

const (
	deployer = "startup.HostConfig.deployWAR"
	starter  = "core.StandardContext.startInternal"
	onDebian = "[2027-01-03 10:00:01] "
)

// logLines has what each line says about shop.war. 0 is nothing.
func logLines() map[string]verb {
	return map[string]verb{
		daily("INFO", "startup.HostConfig.undeploy", "Undeploying context [/shop]"):                                       undeploys,
		daily("INFO", deployer, "Deploying web application archive [/webapps/shop.war]"):                                  begins,
		daily("INFO", deployer, "Deployment of web application archive [/webapps/shop.war] has finished in [1,042] ms"):   ends,
		daily("SEVERE", deployer, "Error deploying web application archive [/webapps/shop.war]"):                          fails,
		daily("SEVERE", starter, "Context [/shop] startup failed due to previous errors"):                                 fails,
		daily("INFO", "startup.HostConfig.deployDescriptor", "Deploying deployment descriptor [/conf/Catalina/shop.xml]"): begins,
		daily("INFO", "startup.HostConfig.deployDirectory", "Deploying web application directory [/webapps/shop]"):        deploysFolder,
		daily("INFO", "startup.HostConfig.reload", "Reloading context [/shop]"):                                           restarts,
		daily("SEVERE", "startup.HostConfig.reload", "Error during context [/shop] restart"):                              fails,
		daily("INFO", "core.StandardContext.reload", "Reloading Context with name [/shop] is completed"):                  reloads,

		// The words do not matter, and Java may have replaced the letters that its encoding lacks.
		daily("INFOS", deployer, "Déploiement [/webapps/shop.war]"):                                       begins,
		daily("INFOS", deployer, "Fin [/webapps/shop.war] en [1\u202f042] ms"):                            ends,
		daily("SCHWERWIEGEND", deployer, "Fehler [/webapps/shop.war]"):                                    fails,
		daily("SEVERE", starter, "?????? [/shop] ??"):                                                     fails,
		"янв. 04, 2027 5:49:08 PM org.apache.catalina.core.StandardContext startInternal\nGRAVE: [/shop]": fails,

		onDebian + "[info] Deploying web application archive [/webapps/shop.war]":  begins,
		onDebian + "[crit] Context [/shop] startup failed due to previous errors":  fails,
		onDebian + "[crit] Ошибка [/shop]":                                         complains,
		onDebian + "[crit] Servlet [x] in web application [/shop] threw exception": 0,

		daily("INFO", deployer, "Deploying web application archive [/other/shop.war]"): 0,
		daily("FINE", starter, "Starting [/shop]"):                                     0,
		daily("SEVERE", starter, "One or more listeners failed to start."):             0,

		// Tomcat quotes what a client has sent.
		"java.lang.IllegalArgumentException: The header [x Context [/shop] startup failed due to previous errors] is bad": 0,
		daily("INFO", "connector.Request.parse", "A cookie [] org.apache.catalina.core.StandardContext.reload x [/shop]"): 0,
		"INFO: Character decoding failed. Parameter [INFO: Context [/shop] startup failed due to previous errors]":        0,
	}
}

func TestALineIsReadInAnyLanguage(t *testing.T) {
	for line, want := range logLines() {
		var got event
		if events := eventsIn(line); len(events) > 0 {
			got = events[0]
		}
		if got.verb != want || want != 0 && got.war != "shop.war" {
			t.Errorf("%s: got %+v, want the verb %d", line, got, want)
		}
	}
}

func TestADamagedLineNamesAWAROrNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var lines []string
	for line := range logLines() {
		lines = append(lines, line)
	}
	slices.Sort(lines)

	for range 20_000 {
		first, second := lines[random.IntN(len(lines))], lines[random.IntN(len(lines))]
		spliced := first[:random.IntN(len(first))] + second[random.IntN(len(second)):]
		for _, e := range eventsIn(spliced) {
			if e.verb == 0 || e.war == "" || !strings.Contains(spliced, e.text) {
				t.Fatalf("%q gives %+v", spliced, e)
			}
		}
	}
}

func TestNamesOfAContext(t *testing.T) {
	for context, want := range map[string]manifest.Path{"": "ROOT.war", "##2": "ROOT##2.war", "/shop/v2##3": "shop#v2##3.war"} {
		path, _, _ := strings.Cut(context, "##")
		if got := warOf(context); got != want || contextPathOf(folderOf(got)) != path {
			t.Errorf("%q: got %q at %q, want %q", context, got, contextPathOf(folderOf(got)), want)
		}
	}
}

func TestTheNewestDailyLogGoesBeforeTheConsole(t *testing.T) {
	base := t.TempDir()
	if err := os.Mkdir(filepath.Join(base, "logs"), 0o755); err != nil {
		t.Fatal(err)
	}
	if log, err := logIn(stockPlaces(base).main); err == nil {
		t.Errorf("without a log it finds %s", log.Path)
	}

	for _, name := range []string{"catalina.out", "catalina.2027-01-02.log", "catalina.2027-01-03.log"} {
		if err := os.WriteFile(filepath.Join(base, "logs", name), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		if log, err := logIn(stockPlaces(base).main); err != nil || filepath.Base(log.Path) != name {
			t.Errorf("it finds %q instead of %s: %v", log.Path, name, err)
		}
	}
}

func TestTheConsoleDoesNotRepeatACompressedLog(t *testing.T) {
	line := daily("INFO", deployer, "Deploying web application archive [/webapps/shop.war]") + "\n"
	base := t.TempDir()
	write(t, base+"/logs/catalina.out", "start\n"+line)
	write(t, base+"/logs/catalina.2027-01-02.log", line)
	p := parser{isTree: func(string) bool { return true }}

	events, read, err := readLog(stockPlaces(base).main, reading{}, &p)
	if len(events) != 1 || err != nil {
		t.Fatalf("got %v, %v", events, err)
	}
	if err := os.Remove(base + "/logs/catalina.2027-01-02.log"); err != nil {
		t.Fatal(err)
	}
	if events, _, err = readLog(stockPlaces(base).main, read, &p); len(events) != 0 || err != nil {
		t.Errorf("got %v, %v", events, err)
	}
}
