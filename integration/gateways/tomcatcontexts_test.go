package gateways

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/host/system"
)

// This file has Tomcats whose contexts have settings of their own.

func TestADescriptorOutlastsItsWAR(t *testing.T) {
	t.Parallel()
	const file = "conf/Catalina/localhost/shop.xml"
	// Only with this descriptor does a context start without the file that it needs.
	const content = `<Context><Parameter name="needs" value="conf" override="false"/></Context>`
	shop := func(version int) webApp { return webApp{file: "shop.war", version: version, needs: "missing"} }
	f := startTomcats(t, tomcatSetUp{files: map[string]string{file: content}}, shop(1))

	release := filepath.Join(f.dir, "folders")
	publish := func(args ...string) {
		t.Helper()
		if _, code := f.gw1.say("publish", append([]string{"--timeout", "3m"}, args...)...); code != 0 {
			t.Fatalf("%q fails", args)
		}
	}
	asFolder := func(version int) {
		for name, text := range f.filesOf(shop(version)) {
			f.write(filepath.Join(release, "shop", name), text)
		}
	}
	expect := func(version int) {
		t.Helper()
		for _, m := range []*tomcatMachine{f.gw1, f.gw2} {
			eventually(t, patience, m.name+" has the descriptor", func() error {
				_, err := os.Stat(filepath.Join(m.base, file))
				return err
			})
		}
		f.expectServed("/shop", version)
	}

	publish("--remove", "shop.war")
	expect(0)
	if _, code := f.publish(shop(2)); code != 0 {
		t.Fatal("the WAR does not return")
	}
	expect(2)

	asFolder(3)
	publish("--from", release, "shop", "--remove", "shop.war")
	expect(3)
	publish("--remove", "shop")
	expect(0)
	asFolder(4)
	publish("--from", release, "shop")
	expect(4)

	f.write(filepath.Join(release, "shop.war"), f.pack(shop(5)))
	publish("--from", release, "shop.war", "--remove", "shop")
	expect(5)
}

func TestAFailedServletIsRefusedWhereverItIsLogged(t *testing.T) {
	t.Parallel()
	const (
		mapping = `<servlet-mapping><servlet-name>api</servlet-name><url-pattern>/api/*</url-pattern></servlet-mapping>`
		nowhere = "handlers = java.util.logging.ConsoleHandler\njava.util.logging.ConsoleHandler.level = OFF\n"
		ownFile = "handlers = org.apache.juli.FileHandler\norg.apache.juli.FileHandler.directory = ${catalina.base}/logs\n" +
			"org.apache.juli.FileHandler.prefix = ${classloader.webappName}.\n"
	)
	servlet := func(class string) string {
		return "<servlet><servlet-name>api</servlet-name><servlet-class>" + class +
			"</servlet-class><load-on-startup>1</load-on-startup></servlet>"
	}
	f := startTomcats(t, tomcatSetUp{}, webApp{file: "shop.war", version: 1})

	for _, app := range []webApp{
		{file: "shop.war", version: 2, descriptor: servlet("Missing") + mapping, logging: nowhere},
		{file: "shop.war", version: 3, descriptor: servlet("Missing"), logging: ownFile},
	} {
		if said, code := f.publish(app); code != 1 || !strings.Contains(said, "taken back") {
			t.Errorf("version %d is not taken back", app.version)
		}
		f.expectConfirmed("wait")
		f.expectServed("/shop", 1)
	}

	good := webApp{file: "shop.war", version: 4, descriptor: servlet("Lifecycle") + mapping, logging: ownFile}
	if said, code := f.publish(good); code != 0 || strings.Contains(said, "not confirmed") {
		t.Error("the correction is not confirmed")
	}
}

func TestTheFolderOfAnOutsideWARStaysOnItsNode(t *testing.T) {
	t.Parallel()
	f := startTomcats(t, tomcatSetUp{})
	files := f.filesOf(webApp{version: 1})
	for i := range 3000 {
		files[fmt.Sprint("static/", i%40, "/", i, ".js")] = fmt.Sprint(i)
	}
	outside := filepath.Join(f.dir, "site.war")
	f.write(outside, string(war(t, files)))

	f.write(filepath.Join(f.gw1.base, "conf/Catalina/localhost/site.xml"), `<Context docBase="`+outside+`"/>`)
	f.gw1.awaitVersion("/site", 1)
	f.gw1.must("wait", "--timeout", "2m")
	if log := f.gw1.must("log"); strings.Contains(log, "site") {
		t.Errorf("a revision has what Tomcat has unpacked:\n%s", log)
	}

	// A folder of that name cannot be released here. From another node, it leaves this Tomcat's files alone.
	release := filepath.Join(f.dir, "folders")
	f.write(filepath.Join(release, "site/version.txt"), "version 2.")
	if said, code := f.gw1.say("publish", "--from", release, "site"); code == 0 || !strings.Contains(said, "docBase") {
		t.Error("the folder is not refused with its cause")
	}
	f.gw2.must("publish", "--wait", "none", "--rollout", "off", "--from", release, "site")
	eventually(t, patience, "gw1 names the cause", func() error {
		if said, _, _ := f.gw1.ask("held"); !strings.Contains(said, "unpack a WAR into this folder") {
			return errors.New(said)
		}
		return nil
	})
	eventually(t, patience, "gw1 is ready", func() error {
		if code, said, err := get("http://" + f.gw1.http + "/readyz"); err != nil || code != http.StatusOK {
			return fmt.Errorf("%d %s: %w", code, said, err)
		}
		return nil
	})

	f.gw2.must("publish", "--timeout", "2m", "--rollout", "off", "--remove", "site")
	f.gw1.must("wait", "--timeout", "2m")
	if err := f.gw1.serves("/site", 1); err != nil {
		t.Error(err)
	}
}

// countingManager notes each of its chores in a file of the base.
const countingManager = `import java.nio.file.*;
public class Counting extends org.apache.catalina.session.StandardManager {
	public void backgroundProcess() {
		try {
			Path file = Path.of(System.getProperty("catalina.base"), "chores");
			Files.writeString(file, "x", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
		} catch (java.io.IOException e) {}
	}
}`

func TestAShortPollLeavesApplicationsAlone(t *testing.T) {
	t.Parallel()
	const broken = "<servlet><servlet-name>a</servlet-name><servlet-class>Missing</servlet-class>" +
		"<load-on-startup>1</load-on-startup></servlet>"
	const properties = `common.loader="${catalina.base}/lib","${catalina.home}/lib/*.jar"`
	setUp := tomcatSetUp{files: map[string]string{"conf/catalina.properties": properties}}
	f := installTomcats(t, setUp, webApp{file: "legacy.war", version: 1, descriptor: broken})
	m := f.gw1
	f.gw2.tomcat.stop()
	m.awaitVersion("/legacy", 1)
	m.tomcat.stop()

	serverXML := filepath.Join(m.base, "conf/server.xml")
	f.write(serverXML, strings.Replace(system.ContentOf(serverXML), `backgroundProcessorDelay="1"`, `backgroundProcessorDelay="3600"`, 1))
	source := filepath.Join(m.base, "lib", "Counting.java")
	f.write(source, countingManager)
	if said, err := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-cp", tomcatHome+"/lib/*", source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	f.write(filepath.Join(m.base, "conf/Catalina/localhost/legacy.xml"), `<Context><Manager className="Counting"/></Context>`)

	m.must("init", "--name", m.name, "--listen", m.addr, "--gateway", "tomcat="+m.base, "--health", "true", "--poll", "1s")
	m.tomcat.start()
	m.awaitVersion("/legacy", 1)

	// Each deployment proves a poll. The Engine's timer, which the contexts keep, has not come yet.
	for _, name := range []string{"first", "second"} {
		f.write(filepath.Join(f.dir, name), f.pack(webApp{version: 1}))
		if err := os.Rename(filepath.Join(f.dir, name), filepath.Join(m.tree, name+".war")); err != nil {
			t.Fatal(err)
		}
		m.awaitVersion("/"+name, 1)
	}
	if chores, err := os.ReadFile(filepath.Join(m.base, "chores")); err == nil {
		t.Errorf("the polls have run the chores of the sessions %d times, want none", len(chores))
	}
}
