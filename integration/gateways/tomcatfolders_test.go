package gateways

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/tomcat"
)

// expectConfirmed fails the test unless a command of gw1 succeeds, and all gateways have confirmed its changes.
func (f *tomcatFarm) expectConfirmed(verb string, args ...string) {
	f.t.Helper()
	if said, code := f.gw1.say(verb, append(args, "--timeout", "90s")...); code != 0 || strings.Contains(said, "not confirmed") {
		f.t.Fatalf("%s %v is not confirmed", verb, args)
	}
}

// build writes an application as the folder shop, and returns the directory that has it. change replaces some of its files.
func (f *tomcatFarm) build(version int, change map[string]string) string {
	dir := f.t.TempDir()
	for _, files := range []map[string]string{f.filesOf(webApp{version: version}), change} {
		for name, content := range files {
			f.write(filepath.Join(dir, "shop", name), content)
		}
	}
	return dir
}

// logged counts the lines with a text in the daily logs of a Tomcat.
func (m *tomcatMachine) logged(text string) (count int) {
	files, err := filepath.Glob(m.base + "/logs/catalina.*.log")
	if err != nil {
		m.t.Fatal(err)
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			m.t.Fatal(err)
		}
		count += strings.Count(string(content), text)
	}
	return count
}

// countReloads returns a function that fails the test unless each Tomcat has reloaded the application some times from now on.
func (f *tomcatFarm) countReloads() (expect func(want int)) {
	const line = "Reloading context [/shop]"
	before := map[*tomcatMachine]int{f.gw1: f.gw1.logged(line), f.gw2: f.gw2.logged(line)}

	return func(want int) {
		f.t.Helper()
		for m, earlier := range before {
			if got := m.logged(line) - earlier; got != want {
				f.t.Fatalf("%s has reloaded %d times, want %d", m.name, got, want)
			}
		}
	}
}

func TestAnApplicationAsAFolder(t *testing.T) {
	t.Parallel()
	rsync := needs(t, "rsync", "rsync")
	f := startTomcats(t, tomcatSetUp{}, webApp{file: "shop.war", version: 1})

	t.Log("A folder replaces the WAR.")
	f.expectConfirmed("publish", "--from", f.build(2, nil), "shop", "--remove", "shop.war")
	f.expectServed("/shop", 2)

	t.Log("A release changes the code, and not web.xml.")
	expectReloads := f.countReloads()
	code := map[string]string{"WEB-INF/classes/shop.properties": "edition=3"}
	f.expectConfirmed("publish", "--from", f.build(3, code), "shop")
	f.expectServed("/shop", 3)
	expectReloads(1)

	t.Log("rsync brings the same web.xml with a new time, to one node after the other.")
	code["WEB-INF/classes/shop.properties"] = "edition=four"
	built := f.build(4, code)
	for _, m := range []*tomcatMachine{f.gw1, f.gw2} {
		if said, err := exec.Command(rsync, "-a", "--delete", built+"/shop", m.tree).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		f.expectConfirmed("wait")
		expectReloads(2)
	}

	t.Log("The code of a release cannot start.")
	code["WEB-INF/classes/Lifecycle.class"] = "damaged"
	stop := f.expectAlwaysServed("/shop", 4)
	said, exit := f.gw1.say("publish", "--timeout", "90s", "--from", f.build(5, code), "shop")
	if exit != 1 || !strings.Contains(said, "taken back") {
		t.Fatal("the faulty release is not taken back")
	}
	f.expectConfirmed("wait")
	stop()
	f.expectServed("/shop", 4)

	t.Log("A WAR replaces the folder.")
	f.write(filepath.Join(built, "shop.war"), f.pack(webApp{version: 6}))
	f.expectConfirmed("publish", "--from", built, "shop.war", "--remove", "shop")
	f.expectServed("/shop", 6)
}

func TestATomcatWithAnotherHostAndAJP(t *testing.T) {
	t.Parallel()
	f := startTomcats(t, tomcatSetUp{
		connector: `<Connector protocol="AJP/1.3" address="127.0.0.1" port="${ajp.port}" secret="not for gatesync"/>`,
		otherHost: `<Host name="other" appBase="other"/>`, files: map[string]string{"other/.keep": ""},
	}, webApp{file: "ROOT.war", version: 1})

	if err := tomcat.ProbeAJP(t.Context(), f.gw1.ajp); err != nil {
		t.Errorf("the Connector for AJP does not pass its probe: %v", err)
	}

	if said, code := f.publish(webApp{file: "ROOT.war", version: 2}); code != 0 || strings.Contains(said, "not confirmed") {
		t.Fatal("a release of the tree's own Host is not confirmed")
	}

	foreign, fresh := f.gw1.base+"/other/ROOT.war", f.dir+"/fresh.war"
	for i, app := range []webApp{{version: 7}, {isFaulty: true}} {
		f.write(fresh, f.pack(app))
		built := time.Now().Add(time.Duration(i-9) * time.Minute)
		if err := errors.Join(os.Chtimes(fresh, built, built), os.Rename(fresh, foreign)); err != nil {
			t.Fatal(err)
		}
		eventually(t, patience, "the other Host deploys its WAR", func() error {
			if f.gw1.logged(foreign+"] has finished") <= i {
				return errors.New("its log does not say so")
			}
			return nil
		})
	}

	f.expectConfirmed("wait")
}
