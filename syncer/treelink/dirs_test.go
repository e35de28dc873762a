package treelink

import (
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyLinksIntoConnectedTreesAreTranslated(t *testing.T) {
	shared := config.Hooks{SharedWith: "nginx"}
	dirs := Connected([]config.Tree{
		{Name: "nginx", Path: "/etc/nginx"},
		{Name: "sites", Path: "/etc/sites", Hooks: shared},
		{Name: "certs", Path: "/mnt/tls", Link: "/etc/tls", Hooks: shared},
		{Name: "other", Path: "/etc/other"},
	}, "sites")
	for target, want := range map[string]string{
		"/etc/nginx/a": "/etc/nginx/a", "../nginx/": "/etc/nginx", "/mnt/tls/a/b": "/etc/tls/a/b", "./../tls//a": "/etc/tls/a",
		"/etc/other/a": "", "/etc/nginx2": "", "/etc/sites/a": "", "/etc/tls/a/../b": "", "/etc/tls/.gatesync/a": "", "..": "",
	} {
		e := manifest.Entry{Kind: manifest.Symlink, Target: dirs.Replicated("/etc/sites", target)}
		if got, err := dirs.Local(e); got != want || err != nil {
			t.Errorf("%s arrives as %q (%v), want %q", target, got, err, want)
		}
	}
	if got, err := dirs.Local(manifest.Entry{Kind: manifest.Symlink, Target: manifest.TreeLinkPrefix + "other/a"}); err == nil {
		t.Errorf("a link into an unconnected tree arrives as %q", got)
	}
}
