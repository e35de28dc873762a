package gateways

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// This file releases WARs as new versions, beside sessions of the earlier ones.

const (
	undeploysOldVersions = `undeployOldVersions="true"`
	failsWithServlet     = `failCtxIfServletStartFails="true" `
	takesVersions        = failsWithServlet + undeploysOldVersions
)

var committedRevision = regexp.MustCompile(`revision (\d+)`)

// publishVersion is publish with --new-version, on any machine.
func (f *tomcatFarm) publishVersion(m *tomcatMachine, app webApp) (said string, code int) {
	release := filepath.Join(f.dir, m.name, "release")
	f.write(filepath.Join(release, app.file), f.pack(app))
	return m.say("publish", "--new-version", "--timeout", "3m", "--from", release, app.file)
}

// expectVersionReleased returns the revision of a release that is confirmed without a turn.
func (f *tomcatFarm) expectVersionReleased(app webApp) (revision string) {
	f.t.Helper()
	said, code := f.publishVersion(f.gw1, app)
	if code != 0 || strings.Contains(said, "not confirmed") || strings.Contains(said, "balancer") {
		f.t.Fatalf("version %d is not confirmed, or has had turns", app.version)
	}
	return committedRevision.FindStringSubmatch(said)[1]
}

// awaitWARs waits until a machine has just some WARs beside that of the health URL.
func (m *tomcatMachine) awaitWARs(want ...string) {
	m.t.Helper()
	eventually(m.t, time.Minute, fmt.Sprint(m.name, " has ", want), func() error {
		found, err := filepath.Glob(m.tree + "/*.war")
		if names := lists.Without(lists.Map(found, filepath.Base), []string{"health.war"}); !slices.Equal(names, want) {
			return errors.Join(err, fmt.Errorf("it has %v", names))
		}
		return nil
	})
}

// expectAtRest fails the test if a node holds something, or differs from the cluster.
func (f *tomcatFarm) expectAtRest() {
	f.t.Helper()
	f.expectConfirmed("wait")
	for _, m := range f.machines() {
		if said, code := m.say("verify"); code != 0 || strings.Contains(m.must("held"), ".war") {
			f.t.Fatalf("%s holds a file, or differs: %s", m.name, said)
		}
	}
}

// session is a user who has logged in at one Tomcat.
type session struct {
	t      *testing.T
	client *http.Client
	url    string
}

func (m *tomcatMachine) logIn(t *testing.T, path string) session {
	jar, _ := cookiejar.New(nil) // it never fails
	browser := &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	s := session{t: t, client: browser, url: m.url + path}
	s.get("/login")
	return s
}

func (s session) get(path string) string {
	s.t.Helper()
	status, body, err := getWith(s.client, s.url+path)
	if status != http.StatusOK {
		s.t.Fatalf("%s%s answers %d: %v", s.url, path, status, err)
	}
	return body
}

func (s session) expectVersion(version int) {
	s.t.Helper()
	if got := s.get("/version.txt"); got != fmt.Sprintf("version %d.", version) {
		s.t.Fatalf("the session of version %d gets %q", version, got)
	}
}

func shopVersion(version int) webApp {
	return webApp{file: "shop.war", version: version, start: smallStart, descriptor: servesAllPaths}
}

func TestANewVersionFailsNoRequestAndEndsNoSession(t *testing.T) {
	t.Parallel()
	f := startTomcats(t, tomcatSetUp{host: takesVersions}, shopVersion(1))
	stopClients := f.startClients(f.startHAProxy(haproxyPlay{}), quickPace, "GET", "POST")
	f.awaitChecks()
	user := f.gw2.logIn(t, "/shop")

	f.expectVersionReleased(shopVersion(2))
	f.expectServed("/shop", 2)
	f.gw1.awaitWARs("shop##0001.war")
	f.expectAtRest()
	user.expectVersion(1)
	if said, _ := f.gw2.say("why", "shop.war"); !strings.Contains(said, "last session") {
		t.Error("why does not explain the earlier version")
	}

	said, code := f.publishVersion(f.gw1, webApp{file: "shop.war", version: 3, isFaulty: true})
	if code != 1 || !strings.Contains(said, "taken back") {
		t.Fatal("the faulty version is not taken back")
	}
	f.expectAtRest()
	if said, code := f.publish(shopVersion(4)); code != 1 || !strings.Contains(said, "--new-version") {
		t.Error("a WAR that no Tomcat would serve is accepted")
	}

	f.gw2.stop()
	f.gw2.start()
	revision := f.expectVersionReleased(shopVersion(5))
	f.gw2.awaitWARs("shop##0003.war", "shop.war")
	user.expectVersion(1)

	user.get("/logout")
	f.gw2.awaitWARs("shop##0003.war")
	f.expectAtRest()

	f.expectConfirmed("revert", revision)
	f.expectServed("/shop", 2)
	f.gw1.awaitWARs("shop##0001.war")
	f.expectNone(stopClients())
}

func TestTwoPublishersOfVersionsAndTheEndOfTheApplication(t *testing.T) {
	t.Parallel()
	root := func(version int) webApp {
		return webApp{file: "ROOT.war", version: version, descriptor: servesAllPaths}
	}
	first := webApp{file: "ROOT##9.war", version: 1, descriptor: servesAllPaths}
	f := startTomcats(t, tomcatSetUp{host: takesVersions}, first)
	user := f.gw1.logIn(t, "")

	var publishers sync.WaitGroup
	for i, m := range f.machines() {
		publishers.Go(func() {
			if _, code := f.publishVersion(m, root(2+i)); code != 0 {
				t.Errorf("the release of %s has failed", m.name)
			}
		})
	}
	publishers.Wait()
	f.gw1.awaitWARs("ROOT##9-0002.war", "ROOT##9.war")
	f.gw2.awaitWARs("ROOT##9-0002.war")
	f.expectAtRest()
	user.expectVersion(1)

	f.expectConfirmed("publish", "--remove", "ROOT##9-0002.war")
	f.gw1.awaitWARs()
	f.gw1.awaitVersion("", 0)
	f.expectAtRest()
}

// Tomcat deletes a WAR that the cluster still has, if the next version comes without --new-version.
func TestTomcatsOwnDeletionOfAVersion(t *testing.T) {
	t.Parallel()
	named := func(file string, version int) webApp {
		return webApp{file: file, version: version, descriptor: servesAllPaths}
	}
	f := startTomcats(t, tomcatSetUp{host: undeploysOldVersions}, named("shop##1.war", 1))
	user := f.gw2.logIn(t, "/shop")

	// The canary deletes the first version while the second is on trial.
	release := filepath.Join(f.dir, "release")
	f.write(release+"/shop##2.war", f.pack(named("", 2)))
	f.gw1.must("publish", "--rollout", "canary=1,health_for=10m", "--wait", "none", "--from", release, "shop##2.war")
	f.gw1.awaitWARs("shop##2.war")
	f.gw1.say("rollout", "abort")
	f.gw1.awaitWARs("shop##1.war")
	f.gw1.awaitVersion("/shop", 1)
	if said, _ := f.gw1.say("wait"); strings.Contains(said, "shop##1.war") { // it reports the take-back
		t.Error("Tomcat's deletion counts as a lost edit")
	}
	f.expectAtRest()

	f.write(filepath.Join(f.gw1.tree, "shop##3.war"), f.pack(named("", 3)))
	f.gw2.awaitVersion("/shop", 3)
	eventually(t, time.Minute, "gw2 leaves the first version to its Tomcat", func() error {
		if status := f.gw2.must("status", "--json"); !strings.Contains(status, `"retiring"`) {
			return errors.New("its status does not say so")
		}
		return nil
	})
	f.gw1.awaitWARs("shop##3.war")
	f.expectAtRest()
	user.expectVersion(1)
}

func TestANewVersionIsRefusedWhereItWouldDoHarm(t *testing.T) {
	for why, setUp := range map[string]tomcatSetUp{
		"undeployOldVersions": {},
		"without the Context": {host: takesVersions, files: map[string]string{"conf/Catalina/localhost/shop.xml": "<Context/>"}},
	} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			f := startTomcats(t, setUp, shopVersion(1))
			if said, code := f.publishVersion(f.gw1, shopVersion(2)); code == 0 || !strings.Contains(said, why) {
				t.Error("the version is not refused")
			}
			f.gw1.awaitWARs("shop.war")
		})
	}
}
