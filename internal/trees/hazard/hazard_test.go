package hazard

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

func TestLinksToAFileServer(t *testing.T) {
	const server, tenants = "apim/repository/deployment/server", "apim/repository/tenants"
	for name, c := range map[string]struct {
		links  string // pairs of a link and its target
		copies string
		want   string
	}{
		"both trees are links":    {server + " /mnt/s " + tenants + " /mnt/t", "server tenants", ""},
		"tenants has no copy":     {server + " /mnt/s " + tenants + " /mnt/t", "server", tenants},
		"WSO2's template for AWS": {server + "/synapse-configs /mnt/s " + tenants + " /mnt/t", "tenants", server + "/synapse-configs"},
		"a link to a local disk":  {server + "/webapps /disk " + tenants + " /mnt/t", "tenants", ""},
		"a link in the copy":      {server + " /mnt/s copy/server/a/b /mnt/s/c", "server", server + "/a/b"},
		"a relative link":         {server + " /mnt/s copy/server/a/b ../c", "server", ""},
		"one that leaves":         {server + " /mnt/s copy/server/a ../c", "server", server + "/a"},
		"through a switched link": {server + " /mnt/s " + tenants + " /mnt/t copy/server/a /" + tenants, "server tenants", ""},
	} {
		dir := t.TempDir()
		words := strings.Fields(c.links)
		for i := 0; i < len(words); i += 2 {
			link, target := filepath.Join(dir, words[i]), words[i+1]
			if filepath.IsAbs(target) {
				target = dir + target
			}
			if err := errors.Join(os.MkdirAll(filepath.Dir(link), 0o755), os.Symlink(target, link)); err != nil {
				t.Fatal(err)
			}
		}

		g := Gateway{Home: dir + "/apim", Mounts: []vfs.Mount{{Point: dir + "/mnt", Type: "nfs4"}}}
		for tree := range strings.FieldsSeq(c.copies) {
			path := map[string]string{"server": server, "tenants": tenants}[tree]
			g.Trees = append(g.Trees, config.Tree{Path: filepath.Join(dir, path), Standby: dir + "/copy/" + tree})
		}
		got := ""
		for _, h := range g.Find() {
			got += strings.TrimPrefix(h.Subject, dir+"/")
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnitThatRequiresTheMount(t *testing.T) {
	for shown, want := range map[string]bool{
		"Requires=sysinit.target -.mount opt.mount\nWants=mnt-gw.mount\n": false,
		"Requires=sysinit.target mnt-gw.mount\n":                          true,
		`BindsTo="mnt-a\\x2db.mount"`:                                     true,
		`Requisite=mnt-a\x2db.mount`:                                      true,
		"Requires=mnt-away.mount":                                         true,
		"Requires=remote-fs.target":                                       true,
	} {
		g := Gateway{
			Trees: []config.Tree{{Path: t.TempDir(), Standby: t.TempDir()}}, Requires: Required(shown), RemoteFS: []string{"mnt-away.mount"},
			Mounts: []vfs.Mount{{Point: "/opt", Type: "ext4"}, {Point: "/mnt/gw", Type: "nfs4"}, {Point: "/mnt/a-b", Type: "cifs"}},
		}
		if got := g.Find(); (got != nil) != want {
			t.Errorf("%q: got %v", shown, got)
		}
	}
}
