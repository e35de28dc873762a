package tomcat

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

const rules = `<Context><Valve className="Deny"/></Context>`

// setHost gives the Host further attributes and elements. It then deploys by itself.
func (s *site) setHost(attributes, elements string) {
	const settings = `<Server><Service><Connector port="%d"/><Engine><Host name="localhost" %s>%s</Host></Engine></Service></Server>`
	write(s.t, s.base+"/conf/server.xml", fmt.Sprintf(settings, s.port.Addr().(*net.TCPAddr).Port, attributes, elements))
}

func (s *site) descriptor() string { return s.base + "/conf/Catalina/localhost/shop.xml" }

func (s *site) removeAll(paths ...string) {
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			s.t.Fatal(err)
		}
	}
}

func TestADescriptorThatGoesWithItsApplicationIsPutBackOnce(t *testing.T) {
	for _, isFolder := range []bool{false, true} {
		s := newSite(t)
		s.setHost("", "")
		if isFolder {
			s.removeAll(s.base+"/webapps/shop.war", s.base+"/webapps/shop/META-INF")
		}
		write(t, s.descriptor(), rules)
		if err := os.Chmod(s.descriptor(), 0o640); err != nil {
			t.Fatal(err)
		}
		s.pass()

		s.removeAll(s.base+"/webapps/shop.war", s.base+"/webapps/shop", s.descriptor())
		s.pass()
		if info, err := os.Stat(s.descriptor()); err != nil || info.Mode() != 0o640 || system.ContentOf(s.descriptor()) != rules {
			t.Errorf("it is not back as it was: %v, %v", info, err)
		}

		s.removeAll(s.descriptor())
		s.pass()
		if system.Exists(s.descriptor()) {
			t.Error("an operator cannot delete it afterwards")
		}
	}
}

func TestADescriptorIsCopiedAlsoAfterTheRemoval(t *testing.T) {
	for attributes, isPutBack := range map[string]bool{"": true, `copyXML="true"`: false} {
		s := newSite(t)
		s.setHost(attributes, "")
		s.pass()

		write(t, s.descriptor(), rules)
		s.remove("shop.war")
		s.follower.Look(artifact.Facts{Now: s.now, Changed: true})

		s.removeAll(s.base+"/webapps/shop", s.descriptor())
		s.pass()
		if content := system.ContentOf(s.descriptor()); (content == rules) != isPutBack {
			t.Errorf("with a Host that has %q, the descriptor has %q", attributes, content)
		}
	}
}

func TestOtherDescriptorsStayAway(t *testing.T) {
	s := newSite(t)
	s.setHost("", "")
	write(t, s.descriptor(), rules)
	s.pass()
	s.removeAll(s.descriptor())
	s.pass()
	if system.Exists(s.descriptor()) {
		t.Error("an operator's deletion is undone")
	}

	s.setHost(`copyXML="true"`, "")
	write(t, s.descriptor(), rules)
	write(t, s.base+"/webapps/shop/"+contextXML, rules)
	s.pass()
	s.removeAll(s.base+"/webapps/shop.war", s.base+"/webapps/shop", s.descriptor())
	s.pass()
	if system.Exists(s.descriptor()) {
		t.Error("Tomcat's copy of the WAR's own file is put back")
	}
}

func TestAWARStaysIfItsDescriptorCouldNotBePutBack(t *testing.T) {
	s := newSite(t)
	s.setHost("", "")
	write(t, s.descriptor(), rules)
	if s.follower.Keeps(artifact.Removal{Path: "shop.war"}) {
		t.Error("it stays although the descriptor can be put back")
	}

	s.removeAll(s.descriptor())
	write(t, s.descriptor()+"/unreadable", "")
	for p, want := range map[manifest.Path]bool{
		"shop.war": true, "shop": true, "shop/" + webXML: true,
		"shop/index.html": false, "other.war": false, "other": false,
	} {
		if got := s.follower.Keeps(artifact.Removal{Path: p}); got != want {
			t.Errorf("%s stays: %t, want %t", p, got, want)
		}
	}
}

func TestADescriptorMustBeAbleToReturnWithItsAttributes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "shop.xml")
	write(t, path, rules)
	var d descriptor
	if err := d.read(path); err != nil {
		t.Fatal(err)
	}
	if err := (installation{}).checkReturn(d, filepath.Dir(path)); err != nil {
		t.Errorf("with the daemon's own attributes: %v", err)
	}

	d.Extended = map[string][]byte{"unknown.label": []byte("x")} // not even root can set it
	if err := (installation{}).checkReturn(d, filepath.Dir(path)); !errors.Is(err, errAttributes) {
		t.Errorf("with a label that the daemon cannot set, the error is %v", err)
	}
}

func TestADeclaredContextNeedsARestart(t *testing.T) {
	for declared, needsRestart := range map[string]bool{
		`<Context path="" docBase="shop"/>`:                                                    true,
		`<Context path="/old" docBase="${catalina.base}/webapps/shop.war" reloadable="true"/>`: true,
		`<Context path="/shop" docBase="shop" reloadable="true"/>`:                             true,
		`<Context path="" docBase="shop" reloadable="true"/>`:                                  false,
		`<Context path="" docBase="store"/>`:                                                   false,
	} {
		s := newSite(t)
		s.setHost(`unpackWARs="true"`, declared)
		log := s.base + "/logs/catalina.out"
		tell := func(source, text string) { write(t, log, system.ContentOf(log)+daily("INFO", source, text)+"\n") }
		isRestartDue := func(r artifact.Report) bool {
			return len(r.Items) == 1 && r.Items[0].State == artifact.NeedsRestart && strings.Contains(r.Items[0].Why, "server.xml")
		}
		write(t, log, "")
		if r := s.pass(); isRestartDue(r) {
			t.Errorf("%s: without a change, the report has %v", declared, r.Items)
		}

		war := s.base + "/webapps/shop.war"
		write(t, war, "version 2")
		info, err := os.Stat(war)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(s.base+"/webapps/shop/META-INF/war-tracker", info.ModTime(), info.ModTime()); err != nil {
			t.Fatal(err)
		}
		tell(deployer, "Deploying web application archive ["+war+"]")
		tell(deployer, "Deployment of web application archive ["+war+"] has finished in [5] ms")
		if r := s.pass(); isRestartDue(r) != needsRestart {
			t.Errorf("%s: the report has %v", declared, r.Items)
		}

		tell("core.StandardEngine.startInternal", "Starting Servlet engine: [Apache Tomcat/10.1]")
		if r := s.pass(); isRestartDue(r) {
			t.Errorf("%s: after the restart, the report has %v", declared, r.Items)
		}
	}
}
