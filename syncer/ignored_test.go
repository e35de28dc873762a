package syncer

import (
	"fmt"
	"os"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// An event for a directory that was removed and made again at once does not say that it
// is a directory. So a look can be asked for a directory that the rules ignore.
func TestIgnoredDirectoryIsNotProposed(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	ignore, err := manifest.NewIgnore("wso2", nil)
	must(t, err)
	b.change = func(c *Config) { c.Ignore = ignore }
	b.start()
	b.settle()
	must(t, os.MkdirAll(b.path("webapps/x"), 0o755))
	b.s.inbox.hint("webapps", "webapps/x")
	b.write("f", "x")
	h.committed(t, "f", "x")
	b.settle()
	if !h.tree.Entry("webapps").Absent() {
		t.Error("the ignored directory was proposed")
	}
}

// Rules that begin to ignore a directory, and rules that stop it, never read as deletions.
func TestChangedRulesDeleteNothing(t *testing.T) {
	t.Parallel()
	h := newHub()
	a, b := newBox(t, h, "a"), newBox(t, h, "b")
	rules := func(patterns ...string) func(*Config) {
		ignore, err := manifest.NewIgnore("", patterns)
		must(t, err)
		return func(c *Config) { c.Ignore = ignore }
	}
	a.start()
	b.start()
	a.write("app/page", "x")
	a.write("app.war", "x")
	h.committed(t, "app/page", "x")
	h.committed(t, "app.war", "x")
	b.settle()

	a.halt()
	a.change = rules("/*/")
	a.start()
	a.settle()
	must(t, os.RemoveAll(a.path("app")))
	a.write("later", "x")
	h.committed(t, "later", "x")
	a.settle()

	a.halt()
	a.change = rules()
	a.start()
	a.settle()
	a.has("app/page", "x") // the gateway's own deletion was no edit
	b.settle()
	b.has("app/page", "x")
}

// With the preset for Tomcat, an unpacked application stays on its node, also while Tomcat
// removes it after its WAR. An application without a WAR is replicated.
func TestUnpackedApplicationsStayOnTheirNode(t *testing.T) {
	t.Parallel()
	h := newHub()
	a := newBox(t, h, "a")
	ignore, err := manifest.NewIgnore("tomcat", nil)
	must(t, err)
	a.change = func(c *Config) { c.Ignore = ignore }
	a.start()
	a.write("app.war", "x")
	h.committed(t, "app.war", "x")
	a.write("app/META-INF/war-tracker", "")
	a.write("app/page", "x")
	a.write("shop/page", "x")
	h.committed(t, "shop/page", "x")
	a.remove("app.war")
	a.remove("app/META-INF/war-tracker")
	a.write("app/other", "x")
	a.write("shop/page", "y")
	h.committed(t, "shop/page", "y")
	a.settle()
	for _, p := range []manifest.Path{"app", "app/page", "app/other"} {
		if !h.tree.Entry(p).Absent() {
			t.Errorf("%s was proposed", p)
		}
	}
}

func TestPromise_NoSurpriseDelete_IgnoredPathsBelongToTheirNode(t *testing.T) {
	t.Parallel()
	h := newHub()
	a, b := newBox(t, h, "a"), newBox(t, h, "b")
	a.start()
	b.start()
	for _, p := range []string{"changed.log", "removed.log", "shop/api", "shop/x.log", "old/x.log"} {
		a.write(p, p)
	}
	a.settle()
	b.settle()
	b.halt()
	ignore, err := manifest.NewIgnore("", []string{"*.log"})
	must(t, err)
	b.change = func(c *Config) { c.Ignore = ignore }
	b.start()

	a.write("changed.log", "new")
	a.write("new.log", "new")
	a.remove("removed.log")
	must(t, os.RemoveAll(a.path("old")))
	a.settle()
	must(t, os.Rename(b.path("shop"), b.path("store")))
	h.committed(t, "store/api", "shop/api")
	b.settle()
	a.settle()
	a.has("shop/x.log", "shop/x.log")
	b.has("old/x.log", "old/x.log")
	_, err = b.s.Verify(t.Context(), func(d Drift) error { return fmt.Errorf("drift: %+v", d) })
	must(t, err)
	b.has("changed.log", "changed.log")
	b.has("removed.log", "removed.log")
	for _, p := range []string{"new.log", "shop/x.log"} {
		if _, err := os.Lstat(b.path(p)); err == nil {
			t.Errorf("%s was written", p)
		}
	}
}
