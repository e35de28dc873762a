package tomcat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// setUp has what a Tomcat reads beside the stock Host. All paths are below its base.
type setUp struct {
	contexts, otherHost string
	files, links        map[string]string
}

func (u setUp) install(t *testing.T) *site {
	s := newSite(t)
	write(t, s.base+"/conf/server.xml",
		`<Server><Service><Engine><Host name="localhost" `+undeploysOld+`>`+u.contexts+`</Host>`+u.otherHost+`</Engine></Service></Server>`)
	for file, content := range u.files {
		write(t, filepath.Join(s.base, file), content)
	}
	for link, target := range u.links {
		write(t, filepath.Join(s.base, filepath.Dir(link), ".keep"), "")
		if err := os.Symlink(target, filepath.Join(s.base, link)); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *site) machine() system.Machine { return system.Machine{Proc: s.base + "/proc"} }

func descriptorOf(host, name, docBase string) map[string]string {
	return map[string]string{"conf/Catalina/" + host + "/" + name + ".xml": `<Context docBase="` + docBase + `"/>`}
}

const otherHost = `<Host name="other" appBase="other"/>`

func TestEachWayToAWARKeepsItsName(t *testing.T) {
	const inTree = "${catalina.base}/webapps/shop"
	for name, c := range map[string]struct {
		setUp
		isPinned, stays bool
	}{
		"no context":          {},
		"another application": {setUp: setUp{contexts: `<Context path="" docBase="shop2"/>`}},
		"its folder":          {setUp{contexts: `<Context path="" docBase="shop"/>`}, true, true},
		"its WAR":             {setUp{contexts: `<Context path="/old" docBase="` + inTree + `.war"/>`}, true, true},
		"a part of it":        {setUp{contexts: `<Context path="/img" docBase="./shop/img/"/>`}, true, true},
		"an unknown variable": {setUp{contexts: `<Context path="" docBase="${apps}/shop.war"/>`}, true, true},
		"its resources": {
			setUp{contexts: `<Context path="/a" docBase="/srv/a"><Resources><PreResources base="` + inTree + `"/></Resources></Context>`},
			true, true,
		},
		"another Host": {
			setUp{otherHost: `<Host name="other" appBase="other"><Context path="" docBase="../webapps/shop"/></Host>`}, true, true,
		},
		"a docBase that is a link": {
			setUp{contexts: `<Context path="" docBase="../site"/>`, links: map[string]string{"site": "webapps/shop"}}, true, true,
		},
		"a descriptor of another Host":     {setUp{otherHost: otherHost, files: descriptorOf("other", "ROOT", inTree+".war")}, true, false},
		"a descriptor that Tomcat ignores": {setUp: setUp{files: descriptorOf("localhost", "ROOT", inTree+".war")}},
		"a link in the tree":               {setUp{links: map[string]string{"webapps/ROOT.war": "shop.war"}}, true, false},
		"a link of another Host":           {setUp{otherHost: otherHost, links: map[string]string{"other/ROOT": "../webapps/shop"}}, true, false},
	} {
		s := c.install(t)
		write(t, s.base+"/webapps/shop##2.war", "y")

		report := s.lookAt("shop.war", nil)
		if got := slices.Contains(report.Versions.Configured, "/shop/"); got != c.isPinned {
			t.Errorf("%s: a new version is refused: %t, want %t", name, got, c.isPinned)
		}
		if got := report.Versions.Pinned(); slices.Contains(got, "shop") != c.isPinned {
			t.Errorf("%s: %q are pinned, want shop among them: %t", name, got, c.isPinned)
		}
		if got := report.Of("shop##2.war", manifest.Digest{}); (got.State == artifact.Refused) != c.isPinned {
			t.Errorf("%s: a version with the operator's own name is %s (%s), want it refused: %t", name, got.State, got.Why, c.isPinned)
		}
		if got := s.follower.Keeps(artifact.Removal{Path: "shop.war"}); got != c.stays {
			t.Errorf("%s: the WAR stays after its removal: %t, want %t", name, got, c.stays)
		}
	}
}

func TestAnApplicationOfServerXMLStaysUnlessItChangesItsForm(t *testing.T) {
	s := setUp{contexts: `<Context path="" docBase="shop"/>`}.install(t)
	s.lookAt("shop.war", nil)

	removal := manifest.Commit{Revision: 8, Changes: []manifest.Committed{{Path: "shop.war"}}}
	report := s.follower.Look(artifact.Facts{
		Now: s.now.Add(time.Second), Changed: true, Commits: []manifest.Commit{removal},
		View: manifest.View{Revision: 8, Manifest: manifest.New()},
	})
	namesCause := func(it artifact.Item) bool {
		return it.State == artifact.Refused && it.Revision == 8 && strings.Contains(it.Why, "could not start again")
	}
	if !slices.ContainsFunc(report.Items, namesCause) {
		t.Errorf("the report has %v, want the removal refused with its cause", report.Items)
	}

	s.now = s.now.Add(time.Second)
	s.lookAt("shop", nil)
	if s.follower.Keeps(artifact.Removal{Path: "shop.war"}) {
		t.Error("the WAR stays although a folder takes its place")
	}
}

func TestAFolderIsTomcatsIfADocBaseIsUnpackedThere(t *testing.T) {
	for name, c := range map[string]struct {
		setUp
		isUnpacked bool
	}{
		"no context":             {},
		"an outside WAR":         {setUp{files: descriptorOf("localhost", "ROOT", "/srv/site.WAR")}, true},
		"an outside folder":      {setUp: setUp{files: descriptorOf("localhost", "ROOT", "/srv/site")}},
		"another Host":           {setUp: setUp{otherHost: otherHost, files: descriptorOf("other", "ROOT", "/srv/site.war")}},
		"a WAR of another name":  {setUp{contexts: `<Context path="" docBase="shop"/>`}, true},
		"a WAR that stays whole": {setUp: setUp{contexts: `<Context path="" docBase="/srv/site.war" unpackWAR="false"/>`}},
	} {
		s := c.install(t)
		fills := Gateway{}.UnpackedFolders(s.machine(), []string{s.base + "/webapps"})
		if got := fills("ROOT"); got != c.isUnpacked || fills("other") {
			t.Errorf("%s: Tomcat fills ROOT: %t, want %t, and no other folder", name, got, c.isUnpacked)
		}
	}
}

func TestWhatAnInnerHostUnpacksStaysOnItsNode(t *testing.T) {
	s := setUp{otherHost: otherHost + `<Host name="inner" appBase="webapps/hosts/inner"/>`}.install(t)
	rules, err := manifest.NewIgnore("tomcat", nil)
	if err != nil {
		t.Fatal(err)
	}

	hasWAR := func(dir manifest.Path) bool { return dir.Base() == "ROOT" }
	rules = rules.Unpacked(hasWAR).UnpackedAlsoIn(Gateway{}.InnerBases(s.machine(), []string{s.base + "/webapps"}))
	for p, want := range map[manifest.Path]bool{
		"ROOT/index.html": true, "hosts/inner/ROOT/index.html": true,
		"hosts/inner/ROOT.war": false, "hosts/inner/shop/index.html": false, "hosts/inner2/ROOT/index.html": false, "hosts/ROOT/a": false,
	} {
		if got := rules.Match(p, false); got != want {
			t.Errorf("%s stays on its node: %t, want %t", p, got, want)
		}
	}
}

func TestAFolderThatCannotBeRemovedStaysWhole(t *testing.T) {
	s := newSite(t)
	refuse := func(p manifest.Path, _ vfs.Stat) error {
		if p == "shop/WEB-INF/lib" {
			return os.ErrPermission
		}
		return nil
	}

	err := s.follower.(*follower).tree.Use(func(root vfs.FS) error { return removeUnpacked(root, "shop", refuse) })
	if err == nil || !system.Exists(s.base+"/webapps/shop/META-INF/war-tracker") || !system.Exists(s.base+"/webapps/shop/WEB-INF/lib/a.jar") {
		t.Errorf("the removal ends with %v, want an error and all files", err)
	}
}

func TestDoctorNamesWhatAContextReads(t *testing.T) {
	s := setUp{
		contexts: `<Context path="/old" docBase="gone"/>`,
		files:    map[string]string{"site/current/index.html": ""}, links: map[string]string{"webapps/ROOT": "../site/current"},
	}.install(t)
	write(t, s.base+"/proc/7/cmdline", "java\x00-Dcatalina.base="+s.base+"\x00")

	for dir, want := range map[string]string{"site": "through the link " + s.base + "/webapps/ROOT", "webapps": "Tomcat cannot start"} {
		tree := config.Tree{Path: filepath.Join(s.base, dir), Hooks: config.Hooks{HealthAfter: config.Duration(deployDelay)}}
		said := fmt.Sprint(Gateway{}.Advise(t.Context(), s.machine(), tree))
		if !strings.Contains(said, want) || strings.Contains(said, "no conf/server.xml") {
			t.Errorf("for %s, doctor says %s, want %q", dir, said, want)
		}
	}
}

func TestADocBaseStaysAtAnyDepth(t *testing.T) {
	s := setUp{
		contexts: `<Context path="/a" docBase="sites/shop"/><Context path="/b" docBase="current"/>`,
		files:    map[string]string{"webapps/sites/shop/index.html": "", "webapps/releases/v5/index.html": ""},
		links:    map[string]string{"webapps/current": "releases/v5"},
	}.install(t)
	for p, want := range map[manifest.Path]bool{
		"sites": true, "sites/shop": true, "current": true, "releases/v5": true,
		"sites/other": false, "sites/shop/index.html": false, "releases/v4": false,
	} {
		if got := s.follower.Keeps(artifact.Removal{Path: p}); got != want {
			t.Errorf("%s stays: %t, want %t", p, got, want)
		}
	}

	s.lookAt("shop.war", nil)
	for target, wantsRefusal := range map[string]bool{"releases/v5": true, "releases/v6": false} {
		cluster := treeOf("shop.war")
		cluster.Set("current", manifest.Node{Entry: manifest.Entry{Kind: manifest.Symlink, Target: target}})
		removal := manifest.Commit{Revision: 8, Changes: []manifest.Committed{{Path: "releases/v5"}}}
		s.now = s.now.Add(time.Second)
		report := s.follower.Look(artifact.Facts{
			Now: s.now, Changed: true, Commits: []manifest.Commit{removal}, View: manifest.View{Revision: 8, Manifest: cluster},
		})

		isRefusal := func(it artifact.Item) bool { return it.Path == "releases/v5" && it.State == artifact.Refused }
		if got := slices.ContainsFunc(report.Items, isRefusal); got != wantsRefusal {
			t.Errorf("with a link to %s, the removal is refused: %t, want %t", target, got, wantsRefusal)
		}
	}
}

func TestADocBaseStaysInATreeThatIsNoAppBase(t *testing.T) {
	s := setUp{contexts: `<Context path="" docBase="../site/shop"/>`, files: map[string]string{"site/shop/index.html": ""}}.install(t)
	tomcat := findInstallation(s.machine(), []string{s.base + "/site"}, installation{})
	for p, want := range map[manifest.Path]bool{"shop": true, "shop.war": false, "shop/index.html": false, "other": false} {
		if got := tomcat.whyStays(p, nil) != (obstacle{}); got != want {
			t.Errorf("%s stays: %t, want %t", p, got, want)
		}
	}
}
