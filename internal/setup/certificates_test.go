package setup

import (
	"testing"

	"github.com/gatesync/gatesync/config"
)

func TestMergeConnectsOnlyTreesWithCertificates(t *testing.T) {
	plans := []Plan{{
		Trees:        []config.Tree{{Name: "nginx", Path: "/x/nginx", Hooks: config.Hooks{Apply: "reload"}}},
		certificates: nginxCertificates(parseNginx("http { ssl_certificate ../tls/a; ssl_certificate_key /x/own/a; }", nil, 0), "/x/nginx"),
	}}
	others, err := Merge(plans, []config.Tree{
		{Name: "named", Path: "/x/tls"},
		{Name: "empty", Path: "/x/le", Preset: "certbot"},
		{Name: "own", Path: "/x/own", Hooks: config.Hooks{Apply: "own"}},
		{Name: "web", Path: "/x/web"},
	})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"reload", "reload", "own", ""} {
		if got := others[i].Hooks.Apply; got != want {
			t.Errorf("tree %s has apply %q, want %q", others[i].Name, got, want)
		}
	}
}
