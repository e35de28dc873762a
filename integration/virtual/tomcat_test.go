package virtual

import (
	"os"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

// Without a daemon, the node ends with the resync. Tomcat would deploy a folder that is left.
func TestAResyncRemovesTheFolderOfARetiredWAR(t *testing.T) {
	vcluster.Run(t, func(t *testing.T, c *vcluster.Cluster) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must := func(n *vcluster.Node, args ...string) {
			t.Helper()
			if r := n.Run(args...); r.Code != 0 {
				t.Fatalf("%v on %s: %+v", args, n.Name, r)
			}
		}

		check(c.Form(vcluster.Tomcat, 3))
		check(c.AwaitReady())
		author, absent := c.Gateways()[0], c.Gateways()[2]
		check(author.Write("webapps/shop.war", vcluster.WAR("one")))
		must(author, "wait")
		_, err := os.Stat(absent.Path("webapps/shop"))
		check(err)

		absent.Gateway.Stop()
		absent.StopDaemon()
		check(author.Remove("webapps/shop.war"))
		must(author, "wait")

		must(absent, "resync")
		if _, err := os.Stat(absent.Path("webapps/shop")); err == nil {
			t.Error("the folder has outlasted the resync")
		}
	})
}
