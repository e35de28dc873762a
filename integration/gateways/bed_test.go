package gateways

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// kind describes how to run a gateway, and what an application is for it: one file, which
// answers "version N" at /NAME.
type kind struct {
	name, preset string
	// start starts a gateway that reads dir and keeps its own files in home.
	start func(t *testing.T, home, dir string) *gateway
	// file returns the name and the content of an application.
	file func(app string, version int) (name string, content []byte)
	// page is the path of an application's answer.
	page func(app string) string
	// together is how many applications an operator replaces in one go.
	together int
	// oneFile is true if all applications are in one file.
	oneFile bool
}

// gateway is a gateway that runs.
type gateway struct {
	*process
	dir  string // what it reads
	base string // http://HOST:PORT
}

// bed has four gateways of one kind: three beside nodes, and one without gatesync.
type bed struct {
	t      *testing.T
	kind   kind
	home   string
	nodes  []*node
	alone  *gateway
	beside []*gateway
}

func newBed(t *testing.T, k kind) *bed {
	t.Helper()
	home, err := os.MkdirTemp("", "gs-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) }) // runs last, after all processes have ended
	b := &bed{t: t, kind: k, home: home, nodes: startCluster(t, home, k.preset)}
	for _, n := range b.nodes {
		b.beside = append(b.beside, b.gateway(n.name, n.tree))
	}
	b.alone = b.gateway("alone", filepath.Join(home, "alone", "tree"))
	return b
}

func (b *bed) gateway(name, dir string) *gateway {
	b.t.Helper()
	home := filepath.Join(b.home, name, b.kind.name)
	for _, d := range []string{home, dir} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			b.t.Fatal(err)
		}
	}
	return b.kind.start(b.t, home, dir)
}

func (b *bed) all() []*gateway { return append(slices.Clone(b.beside), b.alone) }

// publish places a version of an application on the first node, and in the directory without
// gatesync.
func (b *bed) publish(app string, version int) {
	b.t.Helper()
	name, content := b.kind.file(app, version)
	for _, dir := range []string{b.beside[0].dir, b.alone.dir} {
		b.place(filepath.Join(dir, name), content)
	}
}

// withdraw removes an application from the same two directories.
func (b *bed) withdraw(app string) {
	b.t.Helper()
	name, others := b.kind.file(app, 0)
	for _, dir := range []string{b.beside[0].dir, b.alone.dir} {
		if b.kind.oneFile {
			b.place(filepath.Join(dir, name), others)
			continue
		}
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			b.t.Fatal(err)
		}
	}
}

// place writes a file as deployment tools do: beside the tree, and then by a rename.
func (b *bed) place(path string, content []byte) {
	b.t.Helper()
	fresh := filepath.Join(b.home, "new")
	if err := os.WriteFile(fresh, content, 0o644); err != nil {
		b.t.Fatal(err)
	}
	if err := os.Rename(fresh, path); err != nil {
		b.t.Fatal(err)
	}
}

// serves waits until all gateways answer with a version of an application; 0 is no answer.
func (b *bed) serves(app string, version int) {
	b.t.Helper()
	b.serve(b.all(), app, version)
}

// serve is like serves, but only for the given gateways.
func (b *bed) serve(gateways []*gateway, app string, version int) {
	b.t.Helper()
	for _, g := range gateways {
		eventually(b.t, patience, fmt.Sprintf("%s serves version %d of %s", g.name, version, app), func() error {
			status, body, err := get(g.base + b.kind.page(app))
			switch {
			case err != nil:
				return err
			case version == 0 && status != 200, strings.Contains(body, fmt.Sprintf("version %d.", version)):
				return nil
			}
			return fmt.Errorf("it answers %d %.200q", status, body)
		})
	}
}

// underLoad does work while clients ask all gateways for an application, and adds the result
// to the table.
func (b *bed) underLoad(app, what string, work func()) {
	b.t.Helper()
	var loads []*load
	for _, g := range b.all() {
		loads = append(loads, startLoad(b.t.Context(), g.base+b.kind.page(app)))
	}
	start := time.Now()
	work()
	for _, l := range loads {
		l.end()
	}
	alone, beside := loads[len(loads)-1], loads[:len(loads)-1]
	b.t.Logf("%s: %s took %v", b.kind.name, what, time.Since(start).Round(time.Millisecond))
	results.add(b.kind.name, what, alone, beside)
	for i, l := range beside {
		if l.failed > 0 {
			b.t.Logf("%s: %d of %d requests failed, the last one with %s", b.beside[i].name, l.failed, l.asked, l.last)
		}
	}
}

// replaceAndDeploy replaces applications many times. Then it deploys and undeploys others,
// while another application must continue to answer.
func (b *bed) replaceAndDeploy() {
	b.t.Helper()
	apps := make([]string, b.kind.together)
	for i := range apps {
		apps[i] = fmt.Sprintf("app%d", i)
	}
	publish := func(version int) {
		for _, app := range apps {
			b.publish(app, version)
		}
		for _, app := range apps {
			b.serves(app, version)
		}
	}
	publish(1)
	// After a reload, nginx's worker from before the first version may still answer for a moment.
	for range 50 {
		b.serves(apps[0], 1)
	}
	replacements, deployments := 20, 10
	if os.Getenv("GATESYNC_LONG") != "" {
		replacements, deployments = 100, 20
	}
	b.underLoad(apps[0], fmt.Sprintf("%d replacements", replacements), func() {
		for i := range replacements / len(apps) {
			publish(i + 2)
		}
	})
	b.underLoad(apps[0], fmt.Sprintf("%d others deployed and undeployed", deployments), func() {
		for i := range deployments / len(apps) {
			var others []string
			for j := range apps {
				others = append(others, fmt.Sprintf("other%d-%d", i, j))
			}
			for _, app := range others {
				b.publish(app, 1)
			}
			for _, app := range others {
				b.serves(app, 1)
			}
			for _, app := range others {
				b.withdraw(app)
			}
			for _, app := range others {
				b.serves(app, 0)
			}
		}
	})
}
