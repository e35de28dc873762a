package config

import (
	"strings"
	"testing"
)

func TestWithTrees(t *testing.T) {
	added := Tree{Name: "lb", Path: "/etc/ha proxy", Preset: "haproxy", Hooks: Hooks{Apply: "systemctl reload haproxy"}}
	for _, file := range []string{
		"name: gw1\ntrees:\n  # the site\n  - name: site\n    path: /etc/nginx\n    # hooks:\nlisten: 0.0.0.0:1\n",
		"trees:\n- {name: site, path: /etc/nginx} # the site",
	} {
		text, err := withTree([]byte(file), added)
		if err != nil {
			t.Fatal(err)
		}
		c, err := Parse(text)
		if err != nil || len(c.Trees) != 2 || !strings.Contains(string(text), "# the site") {
			t.Fatalf("%v\n%s", err, text)
		}
		if c.Trees[0].Path != added.Path || c.Trees[0].Hooks != added.Hooks || c.Trees[1].Path != "/etc/nginx" {
			t.Errorf("%+v", c.Trees)
		}
	}
	text, err := withTree([]byte("trees: [] # none"), Tree{Name: "a", Path: "/a"})
	if string(text) != "trees:  # none\n  - name: a\n    path: /a\n" {
		t.Errorf("%q, %v", text, err)
	}
}
