package gateways

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/gatesync/gatesync/integration/gateways/synapse"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// TestSynapse keeps the APIs of Apache Synapse.
func TestSynapse(t *testing.T) {
	s := fetchSynapse(t)
	const taxed = 1000 // this version needs a class that gw3 lacks
	b := newBed(t, kind{
		name: "synapse", preset: "wso2", together: 10,
		start: s.start,
		file: func(app string, version int) (string, []byte) {
			needs := ""
			if version == taxed {
				needs = `<class name="gateways.Tax"/>`
			}
			return "api/" + app + ".xml", []byte(synapse.API(app, synapse.Answer(version)+needs)) // loaded, and never reached
		},
		page: func(app string) string { return "/" + app },
	})
	b.replaceAndDeploy()
	b.refusal("app0", "taxed", taxed)
	b.restarts("app0")
}

// refusal publishes an application that the last gateway refuses and renames. The others run
// it, and the last one runs the next version. Another application must answer all the time.
func (b *bed) refusal(beside, app string, refused int) {
	b.t.Helper()
	last := b.nodes[2]
	rejected := func(want int) {
		eventually(b.t, patience, fmt.Sprintf("%s has %d rejected files", last.name, want), func() error {
			var held []struct{ Path, Guard string }
			if err := json.Unmarshal([]byte(last.must("held", "--json")), &held); err != nil {
				return err
			}
			if len(held) != want || want > 0 && held[0].Guard != "rejected" {
				return fmt.Errorf("it holds %v", held)
			}
			return nil
		})
	}
	b.underLoad(beside, "one deployed that one of three refuses", func() {
		b.publish(app, refused)
		rejected(1)
		b.serve([]*gateway{b.beside[0], b.beside[1], b.alone}, app, refused)
		b.serve(b.beside[2:], app, 0)
		b.publish(app, refused+1)
		b.serves(app, refused+1)
		rejected(0)
	})
}

// synapseServer is an Apache Synapse that Maven has put into the directory out.
type synapseServer struct{ java, out string }

// fetched runs Maven once in a test run.
var fetched = sync.OnceValues(func() (string, error) { return synapse.Fetch("../..") })

func fetchSynapse(t *testing.T) synapseServer {
	t.Helper()
	needs(t, "maven", "mvn")
	needs(t, "default-jdk-headless", "javac")
	java := needs(t, "default-jdk-headless", "java")
	out, err := fetched()
	if err != nil {
		t.Fatal(err)
	}
	return synapseServer{java: java, out: out}
}

// start starts a Synapse whose synapse-config is dir.
func (s synapseServer) start(t *testing.T, home, dir string) *gateway {
	t.Helper()
	g := s.launch(t, home, dir)
	g.deploys()
	return g
}

// launch is start without the wait.
func (s synapseServer) launch(t *testing.T, home, dir string) *gateway {
	t.Helper()
	port := daemontest.FreePort(t)
	if err := errors.Join(os.MkdirAll(dir+"/api", 0o755), synapse.WriteHome(home, dir, port)); err != nil {
		t.Fatal(err)
	}
	classes := s.out + "/classes"
	if strings.Contains(home, "/gw3/") { // it lacks the class gateways.Tax
		if err := os.MkdirAll(home+"/classes", 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(classes+"/org", home+"/classes/org"); err != nil && !os.IsExist(err) {
			t.Fatal(err)
		}
		classes = home + "/classes"
	}
	line := append(jvm(s.java, home+"/temp"), synapse.Arguments(home, classes, s.out+"/lib/*")...)
	return &gateway{process: launch(t, "synapse in "+home, home+"/log", home, line...), dir: dir, base: "http://" + loopback(port)}
}

// deploys waits until Synapse is ready. It does not deploy files that arrive earlier.
func (g *gateway) deploys() {
	g.t.Helper()
	eventually(g.t, patience, g.name+" is ready", func() error {
		if text, err := os.ReadFile(g.log); err != nil || !strings.Contains(string(text), synapse.Ready) {
			return fmt.Errorf("it does not say so: %v", err)
		}
		return nil
	})
}

// synapseSite is an Apache Synapse with an API. It finds changed files by itself.
func synapseSite(t *testing.T) site {
	server, xmllint := fetchSynapse(t), needs(t, "libxml2-utils", "xmllint")
	api := func(version int, more string) string { return synapse.API("shop", more+synapse.Answer(version)) }
	return site{
		name: "synapse", tree: "wso2", page: "api/shop.xml", reads: true, ready: (*gateway).deploys,
		good:   func(version int) string { return api(version, "") },
		broken: strings.Replace(api(0, ""), "</resource>", "", 1), complaint: "parser error",
		failing: api(0, `<property name="HTTP_SC" value="500" scope="axis2"/>`),
		start: func(n *node) (*gateway, string) {
			home := filepath.Join(filepath.Dir(n.tree), "synapse")
			if err := os.MkdirAll(home, 0o755); err != nil {
				t.Fatal(err)
			}
			return server.launch(t, home, n.tree), fmt.Sprintf(`check: "sh -c 'find {dir} -name \"*.xml\" -exec %s --noout {} +'"`, xmllint)
		},
	}
}
