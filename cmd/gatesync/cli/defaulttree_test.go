package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

//test:race
func TestOnlyTreeOfTheNodeNeedsNoName(t *testing.T) {
	vhost.Test(t, testOnlyTreeOfTheNodeNeedsNoName)
}

func testOnlyTreeOfTheNodeNeedsNoName(t testing.TB) {
	s, release := newSecretTrial(t), t.TempDir()
	if err := os.WriteFile(filepath.Join(release, "api.xml"), []byte("first"), 0o644); err != nil {
		t.Fatal(err)
	}
	s.up()
	s.want(s.command("trees", "add", "certs="+t.TempDir()), exitDone, "certs")
	s.want(s.command("wait"), exitDone, "revision")
	s.want(s.command("publish", "--from", release, "."), exitFailed, "choose a tree with --tree: certs, conf")
	s.want(s.command("diff", "--held", "--json"), exitDone, `"changes": []`)
	s.want(s.command("trees", "remove", "certs"), exitDone, "no file was deleted")
	s.want(s.command("diff", "--held", "--json"), exitDone, `"tree": "conf"`)
	s.want(s.command("why", "api.xml"), exitDone, "in tree conf")
	s.want(s.command("publish", "--from", release, "."), exitDone, "published")
	s.want(s.command("cat", "--tree", "conf", "api.xml"), exitDone, "first")
}
