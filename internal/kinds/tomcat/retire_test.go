package tomcat

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

const (
	onlyUndeploysOld = `undeployOldVersions="true"`
	undeploysOld     = onlyUndeploysOld + ` failCtxIfServletStartFails="true"`
)

// newSiteWith has a Host with some attributes, and shop##2.war beside shop.war.
func newSiteWith(t *testing.T, attributes string) *site {
	s := newSite(t)
	write(t, s.base+"/conf/server.xml", `<Server><Service><Engine><Host name="localhost" `+attributes+`/></Engine></Service></Server>`)
	write(t, s.base+"/webapps/shop##2.war", "y")
	return s
}

// lookAt looks once, while the cluster has some files.
func (s *site) lookAt(committed string, rollout *manifest.Rollout) artifact.Report {
	s.now = s.now.Add(time.Second)
	view := manifest.View{Revision: 7, Manifest: treeOf(committed)}
	return s.follower.Look(artifact.Facts{Now: s.now, Changed: true, View: view, Rollout: rollout})
}

func TestOnlyATomcatThatDeletesOldVersionsIsLeftOne(t *testing.T) {
	for attributes, obstacle := range map[string]string{
		undeploysOld:                         "",
		"":                                   "undeployOldVersions",
		undeploysOld + ` autoDeploy="false"`: "autoDeploy",
		undeploysOld + `/><Host name="two"`:  "several hosts",
		undeploysOld + ` shared="yes"`:       "shared",
	} {
		s := newSiteWith(t, attributes)
		if obstacle == "shared" {
			s.mates = []*artifact.Summary{nil}
		}

		said := s.lookAt("shop##2.war", nil).Versions.Obstacle
		retirer := s.follower.(artifact.Retirer)
		if retires := retirer.Retires("shop.war", treeOf("shop##2.war")); retires != (obstacle == "") || !strings.Contains(said, obstacle) {
			t.Errorf("with %s, the earlier version is left: %t; the obstacle is %q", attributes, retires, said)
		}
		if retirer.Retires("shop##2.war", treeOf("shop.war pay##3.war")) {
			t.Errorf("with %s, the latest version is left", attributes)
		}
	}
}

func TestAVersionThatHasFailedIsNotLeftToTomcat(t *testing.T) {
	s := newSiteWith(t, undeploysOld)
	s.lookAt("shop.war", nil)
	s.follower.(*follower).memory.WARs["shop.war"].refuse("")

	s.lookAt("shop.war", nil)
	if s.follower.(artifact.Retirer).Retires("shop.war", treeOf("shop##2.war")) {
		t.Error("it would stay for ever")
	}
}

func TestAContextInConfIsReported(t *testing.T) {
	s := newSiteWith(t, undeploysOld+`><Context path="" docBase="site"/></Host><Host name="other" appBase="other"`)
	write(t, s.base+"/conf/Catalina/localhost/shop#v2.xml", "<Context/>")
	write(t, s.base+"/conf/Catalina/localhost/context.xml.default", "<Context/>")

	if got := s.lookAt("", nil).Versions.Configured; !slices.Equal(got, []string{"site", "/", "/site/", "/shop/v2/"}) {
		t.Errorf("got %v", got)
	}
}

func TestTheNodesOwnListingOfDescriptorsIsNoPoll(t *testing.T) {
	s := newSiteWith(t, undeploysOld)
	write(t, s.base+"/conf/Catalina/localhost/pay.xml", "<Context/>")
	s.lookAt("", nil)

	if polls := &s.follower.(*follower).polls; polls.dir == "" || polls.hasPolled() {
		t.Errorf("the node watches %q, or has seen a poll", polls.dir)
	}
}

func TestTheFateOfAVersionThatTomcatDeletes(t *testing.T) {
	const both = "shop.war shop##2.war"
	olderNode := func() []artifact.Peer { return []artifact.Peer{{}} }
	noGateway := func() []artifact.Peer { return []artifact.Peer{{LacksGateway: true}} }
	hindered := func() []artifact.Peer {
		return []artifact.Peer{{Said: artifact.Summary{Versions: &artifact.Versions{Obstacle: "restart Tomcat", Retires: true}}}}
	}
	for name, c := range map[string]struct {
		attributes, committed string
		rollout               *manifest.Rollout
		others                func() []artifact.Peer
		laterGoes             bool
		looks                 int
		want                  artifact.Fate
	}{
		"the later one is released":    {attributes: undeploysOld, committed: both, want: artifact.Retired},
		"it is on trial":               {attributes: undeploysOld, committed: both, rollout: &manifest.Rollout{}, want: artifact.Outranked},
		"it is a hand edit":            {attributes: undeploysOld, committed: "shop.war", looks: 400, want: artifact.Outranked},
		"another node would delete it": {attributes: undeploysOld, committed: both, others: olderNode, want: artifact.Outranked},
		"another node has no gateway":  {attributes: undeploysOld, committed: both, others: noGateway, want: artifact.Retired},
		"another takes no new version": {attributes: undeploysOld, committed: both, others: hindered, want: artifact.Retired},
		"it is taken back":             {attributes: undeploysOld, committed: "shop.war", laterGoes: true, want: artifact.Outdated},
		"that was long ago":            {attributes: undeploysOld, committed: "shop.war", laterGoes: true, looks: 60, want: artifact.Edit},
		"a person deletes both":        {attributes: undeploysOld, committed: both, laterGoes: true, want: artifact.Edit},
		"Tomcat deletes nothing":       {committed: "shop.war", want: artifact.Edit},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSiteWith(t, c.attributes)
			s.follower.(*follower).tree.Others = c.others
			s.lookAt(c.committed, c.rollout)
			s.remove("shop.war")
			if c.laterGoes {
				s.remove("shop##2.war")
			}

			for range 1 + c.looks {
				s.lookAt(c.committed, c.rollout)
			}
			if got := s.follower.Judge(artifact.Difference{Path: "shop.war"}).Fate; got != c.want {
				t.Errorf("the fate is %d; want %d", got, c.want)
			}
		})
	}
}

func TestADeletionFromBeforeTheDaemonsStartWaitsOnlyForALaterVersion(t *testing.T) {
	s := newSiteWith(t, undeploysOld)
	s.remove("shop.war")
	if err := os.RemoveAll(s.base + "/webapps/shop"); err != nil {
		t.Fatal(err)
	}

	s.follower = Gateway{}.Follow(s.follower.(*follower).tree)
	expect := func(p manifest.Path, want artifact.Fate) {
		t.Helper()
		if got := s.follower.Judge(artifact.Difference{Path: p}).Fate; got != want {
			t.Errorf("the fate of %s is %d; want %d", p, got, want)
		}
	}

	expect("shop.war", artifact.Outranked)
	expect("notes.txt", artifact.Edit)

	s.lookAt("shop.war shop##2.war pay.war", &manifest.Rollout{})
	expect("shop.war", artifact.Outranked)
	expect("pay.war", artifact.Edit)
}

func TestAnObstacleToANewVersionEndsNoSession(t *testing.T) {
	startedAgo := func(age time.Duration) func(*site) {
		return func(s *site) {
			write(s.t, s.base+"/proc/stat", fmt.Sprintf("btime %d\n", time.Now().Add(-age).Unix()))
			write(s.t, s.base+"/proc/7/stat", "7 (java) S"+strings.Repeat(" 0", 49))
			write(s.t, s.base+"/proc/7/cmdline", "java\x00-Dcatalina.base="+s.base+"\x00")
		}
	}
	for name, c := range map[string]struct {
		attributes, obstacle string
		then                 func(*site)
	}{
		"a servlet may fail unnoticed": {onlyUndeploysOld, "failCtxIfServletStartFails", func(*site) {}},
		"Tomcat has earlier settings":  {undeploysOld, "since Tomcat's start", startedAgo(time.Hour)},
		"Tomcat has been restarted":    {undeploysOld, "", startedAgo(0)},
		"server.xml is half written":   {undeploysOld, "cannot be read", func(s *site) { write(s.t, s.base+"/conf/server.xml", "<Ser") }},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSiteWith(t, c.attributes)
			s.lookAt("shop##2.war", nil)
			c.then(s)

			said := s.lookAt("shop##2.war", nil).Versions
			if !strings.Contains(said.Obstacle, c.obstacle) || (said.Obstacle == "") != (c.obstacle == "") {
				t.Errorf("the obstacle is %q; want %q", said.Obstacle, c.obstacle)
			}
			if !said.Retires || !s.follower.(artifact.Retirer).Retires("shop.war", treeOf("shop##2.war")) {
				t.Error("the node would remove the earlier version")
			}
		})
	}
}

func TestUnreadableSettingsAtTheDaemonsStartChangeNothing(t *testing.T) {
	for attributes, want := range map[string]bool{undeploysOld: true, "": false} {
		s := newSiteWith(t, attributes)
		var stored json.RawMessage
		tree := &s.follower.(*follower).tree
		tree.Save = func(memory json.RawMessage) error { stored = memory; return nil }
		tree.Load = func() (json.RawMessage, error) { return stored, nil }
		s.lookAt("shop##2.war", nil)
		s.follower.Close()

		write(t, s.base+"/conf/server.xml", "<Ser")
		s.follower = Gateway{}.Follow(*tree)
		isLeft := func() bool { return s.follower.(artifact.Retirer).Retires("shop.war", treeOf("shop##2.war")) }
		if !isLeft() {
			t.Errorf("with %q, the node removes the earlier version before its first look", attributes)
		}

		s.lookAt("shop##2.war", nil)
		if isLeft() != want {
			t.Errorf("with %q, the earlier version is left: %t", attributes, isLeft())
		}
	}
}

func TestTheDeletionOfAWARThatTomcatHasNeverSeenIsConfirmed(t *testing.T) {
	for attributes, isConfirmed := range map[string]bool{"": true, `unpackWARs="false"`: false} {
		s := newSiteWith(t, attributes)
		s.lookAt("shop.war", nil)
		write(t, s.base+"/proc/7/cmdline", "java\x00-Dcatalina.base="+s.base+"\x00")
		write(t, s.base+"/webapps/pay.war", "z")
		s.lookAt("shop.war pay.war", nil)
		s.remove("pay.war")

		hasDoubt := false
		for range 2 * int(deployDelay/time.Second) {
			isDoubted := func(it artifact.Item) bool { return it.Path == "pay.war" && it.State == artifact.Unconfirmed }
			hasDoubt = hasDoubt || slices.ContainsFunc(s.lookAt("shop.war", nil).Items, isDoubted)
		}
		if hasDoubt == isConfirmed {
			t.Errorf("with %q, the deletion is not confirmed: %t", attributes, hasDoubt)
		}
	}
}

func TestTheLooksAtOneRevisionShareItsIndex(t *testing.T) {
	f := newSiteWith(t, undeploysOld).follower.(*follower)
	tree := treeOf("shop##2.war")
	index := f.indexOf(tree)

	if f.indexOf(tree) != index || f.Retires("shop.war", treeOf("shop.war")) {
		t.Error("the tree is walked again, or its index answers for another revision")
	}
}
