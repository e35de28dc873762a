package gateways

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// releaseCase is a set-up in which a good release is confirmed, and a faulty one stays on one Tomcat.
type releaseCase struct {
	setUp      tomcatSetUp
	first      webApp // version 1; shop.war if it has no file
	beside     []webApp
	path       string // under which it is served
	good, bad  string // the files of the next two versions, if they differ
	mustNotAsk bool   // no request of gatesync may enter an application
}

func releaseCases() map[string]releaseCase {
	descriptor := map[string]string{"conf/Catalina/localhost/shop.xml": "<Context/>"}
	redirectingRoot := []webApp{{file: "ROOT.war", version: 9, descriptor: servesAllPaths}}
	return map[string]releaseCase{
		"English":                {path: "/shop"},
		"Russian":                {path: "/shop", setUp: tomcatSetUp{language: "ru", log: "console"}},
		"French":                 {path: "/shop", setUp: tomcatSetUp{language: "fr"}},
		"no log":                 {path: "/shop", setUp: tomcatSetUp{log: "none"}},
		"a slow stop":            {path: "/shop", first: webApp{stop: 20 * time.Second}, setUp: tomcatSetUp{log: "none"}},
		"a context XML":          {path: "/shop", setUp: tomcatSetUp{files: descriptor}},
		"ROOT in French":         {first: webApp{file: "ROOT.war"}, setUp: tomcatSetUp{language: "fr", log: "console"}},
		"versions":               {path: "/shop", first: webApp{file: "shop##1.war"}, good: "shop##2.war", bad: "shop##3.war"},
		"packed":                 {path: "/shop", setUp: tomcatSetUp{host: `unpackWARs="false"`, language: "ru"}},
		"packed without a log":   {path: "/shop", setUp: tomcatSetUp{host: `unpackWARs="false"`, log: "none"}},
		"a linked appBase":       {path: "/shop", setUp: tomcatSetUp{isLinked: true}},
		"a ROOT that redirects":  {path: "/shop", beside: redirectingRoot, setUp: tomcatSetUp{log: "none"}},
		"a servlet for any path": {path: "/shop", first: webApp{descriptor: servesAllPaths}, mustNotAsk: true},
	}
}

func TestReleasesOnTomcat(t *testing.T) {
	for name, c := range releaseCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.run(t)
		})
	}
}

func (c releaseCase) run(t *testing.T) {
	first := c.first
	first.version = 1
	if first.file == "" {
		first.file = "shop.war"
	}
	f := startTomcats(t, c.setUp, append(c.beside, first)...)

	good := webApp{file: first.file, version: 2, start: 3 * time.Second, descriptor: first.descriptor}
	bad := webApp{file: first.file, version: 3, isFaulty: true, descriptor: first.descriptor}
	if c.good != "" {
		good.file, bad.file = c.good, c.bad
	}

	if said, code := f.publish(good); code != 0 || strings.Contains(said, "not confirmed") {
		t.Fatal("the good release is not confirmed")
	}
	f.expectServed(c.path, 2)

	stop := f.expectAlwaysServed(c.path, 2)
	if said, code := f.publish(bad); code != 1 || !strings.Contains(said, "taken back") || !strings.Contains(said, "has refused") {
		t.Error("the faulty release is not taken back")
	}
	if said, code := f.gw1.say("wait", "--timeout", "1m"); code != 0 || strings.Contains(said, "not confirmed") {
		t.Error("the take-back is not confirmed")
	}
	stop()
	f.expectServed(c.path, 2)

	if _, err := os.Stat(filepath.Join(f.gw1.base, "entered")); c.mustNotAsk && !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a request of gatesync has entered the application: %v", err)
	}
}

func TestFoldersBesideWARs(t *testing.T) {
	t.Run("one that hides a WAR", func(t *testing.T) {
		t.Parallel()
		hideAWAR(startTomcats(t, tomcatSetUp{files: map[string]string{"webapps/ROOT/version.txt": "version 1."}}))
	})
	t.Run("one that a release replaces", func(t *testing.T) {
		t.Parallel()
		replaceAFolder(startTomcats(t, tomcatSetUp{files: map[string]string{"webapps/ROOT/version.txt": "version 1."}}))
	})
	t.Run("one that outlives its WAR", func(t *testing.T) {
		t.Parallel()
		retireWithoutAutoDeploy(startTomcats(t, tomcatSetUp{host: `autoDeploy="false"`}, webApp{file: "shop.war", version: 1}))
	})
	t.Run("a resync before the start", func(t *testing.T) {
		t.Parallel()
		retireDuringOutage(startTomcats(t, tomcatSetUp{}, webApp{file: "shop.war", version: 1}))
	})
}

// hideAWAR lets ROOT.war arrive on gw2 while its Tomcat is stopped.
func hideAWAR(f *tomcatFarm) {
	f.gw2.tomcat.stop()
	f.write(filepath.Join(f.gw1.tree, "ROOT.war"), f.pack(webApp{version: 2}))
	f.gw1.awaitVersion("", 2)
	f.gw2.ask("resync")
	f.gw2.tomcat.start()
	f.gw2.awaitVersion("", 1)

	folder := filepath.Join(f.gw2.tree, "ROOT")
	if said, code := f.gw2.say("wait", "--timeout", "1m"); code != 1 || !strings.Contains(said, "rm -rf "+folder) {
		f.t.Fatal("wait does not fail with the remedy")
	}

	if err := os.RemoveAll(folder); err != nil {
		f.t.Fatal(err)
	}
	f.gw2.awaitVersion("", 2)
	if _, code := f.gw2.say("wait", "--timeout", "1m"); code != 0 {
		f.t.Error("the remedy does not end the report")
	}
}

// replaceAFolder publishes ROOT.war while both Tomcats run, which then delete the folder themselves.
func replaceAFolder(f *tomcatFarm) {
	if said, code := f.publish(webApp{file: "ROOT.war", version: 2}); code != 0 || strings.Contains(said, "not confirmed") {
		f.t.Fatal("the release is not confirmed")
	}
	f.expectServed("", 2)

	if said, code := f.gw1.say("publish", "--remove", "health"); code != 1 || !strings.Contains(said, "--remove health.war") {
		f.t.Error("publish pretends to remove a folder that Tomcat has unpacked")
	}
	if said, code := f.gw1.say("publish", "--remove", "ROOT.war", "--remove", "ROOT"); code != 0 || strings.Contains(said, `war" is not`) {
		f.t.Error("the removal is not confirmed")
	}
	f.expectServed("", 0)
}

// retireWithoutAutoDeploy deletes a WAR and its folder on gw1.
func retireWithoutAutoDeploy(f *tomcatFarm) {
	if err := errors.Join(os.Remove(f.gw1.tree+"/shop.war"), os.RemoveAll(f.gw1.tree+"/shop")); err != nil {
		f.t.Fatal(err)
	}
	folder := filepath.Join(f.gw2.tree, "shop")
	if said, code := f.gw1.say("wait", "--timeout", "1m"); code != 1 || !strings.Contains(said, "rm -rf "+folder) {
		f.t.Fatal("wait does not fail with the remedy")
	}
	if said, code := f.gw1.say("publish", "--remove", "shop"); code != 1 || !strings.Contains(said, "rm -rf "+folder) {
		f.t.Error("publish pretends to remove the folder")
	}
	if err := f.gw2.serves("/shop", 1); err != nil {
		f.t.Fatalf("the folder has been removed below a Tomcat that runs: %v", err)
	}

	f.gw2.tomcat.stop()
	eventually(f.t, time.Minute, "the folder is removed", func() error {
		if _, err := os.Stat(folder); !errors.Is(err, fs.ErrNotExist) {
			return errors.New("it is still there")
		}
		return nil
	})
	f.gw2.tomcat.start()
	f.gw2.awaitVersion("/health", 1)
	f.expectServed("/shop", 0)
	if _, code := f.gw2.say("wait", "--timeout", "1m"); code != 0 {
		f.t.Error("the report outlasts the folder")
	}
}

// retireDuringOutage deletes a WAR while neither the Tomcat nor the daemon of gw2 runs.
func retireDuringOutage(f *tomcatFarm) {
	f.gw2.tomcat.stop()
	f.gw2.stop()
	if err := os.Remove(f.gw1.tree + "/shop.war"); err != nil {
		f.t.Fatal(err)
	}
	f.gw1.awaitVersion("/shop", 0)
	f.gw1.say("wait", "--timeout", "30s")

	f.gw2.say("resync")
	f.gw2.tomcat.start()
	f.gw2.awaitVersion("/health", 1)
	f.expectServed("/shop", 0)
}

func TestTomcatAndFileTimes(t *testing.T) {
	t.Parallel()
	f := startTomcats(t, tomcatSetUp{})
	file := filepath.Join(f.gw1.tree, "shop.war")
	copyWithTime := func(version int, mtime time.Time) {
		fresh := filepath.Join(f.dir, "fresh.war")
		f.write(fresh, f.pack(webApp{version: version}))
		if err := errors.Join(os.Chtimes(fresh, mtime, mtime), os.Rename(fresh, file)); err != nil {
			t.Fatal(err)
		}
	}
	expectConfirmed := func(version int) {
		t.Helper()
		if said, code := f.gw1.say("wait", "--timeout", "1m"); code != 0 || strings.Contains(said, "not confirmed") {
			t.Fatalf("version %d is not confirmed", version)
		}
		f.expectServed("/shop", version)
	}

	ahead, now := time.Now().Add(5*time.Hour), time.Now()
	copyWithTime(1, ahead)
	expectConfirmed(1)
	copyWithTime(2, now)
	expectConfirmed(2)

	// The author's own Tomcat ignores these two.
	for i, mtime := range []time.Time{now, ahead} {
		copyWithTime(3+i, mtime)
		if said, code := f.gw1.say("wait", "--timeout", "1m"); code != 1 || !strings.Contains(said, "touch "+file) {
			t.Fatal("wait does not fail with the remedy")
		}
		f.gw1.awaitVersion("/shop", 2+i)

		if err := os.Chtimes(file, time.Now(), time.Now()); err != nil {
			t.Fatal(err)
		}
		expectConfirmed(3 + i)
	}
}

// By default, Tomcat runs an application whose servlet has failed at its start, and says so only in the log of its Host.
func TestAWARWithoutItsServletIsRefused(t *testing.T) {
	t.Parallel()
	const servlet = `<servlet><servlet-name>all</servlet-name><servlet-class>Missing</servlet-class>
		<load-on-startup>1</load-on-startup></servlet>`
	f := startTomcats(t, tomcatSetUp{}, webApp{file: "shop.war", version: 1})

	stop := f.expectAlwaysServed("/shop", 1)
	said, code := f.publish(webApp{file: "shop.war", version: 2, descriptor: servlet})
	if code != 1 || !strings.Contains(said, "taken back") || !strings.Contains(said, "threw load() exception") {
		t.Error("the release is not taken back")
	}
	f.expectConfirmed("wait")
	stop()

	if said, code := f.publish(webApp{file: "shop.war", version: 3}); code != 0 || strings.Contains(said, "not confirmed") {
		t.Error("the correction is not confirmed")
	}
}
