package up

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/command/setup"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/node/offline"
)

func TestCompare(t *testing.T) {
	cfg := testConfig(t, "127.0.0.1:7946")
	cfg.Trees[0].Hooks.Health = "own"
	if _, err := offline.Init(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	d, path := datadir.Dir(cfg.DataDir), cfg.Trees[0].Path
	same := Request{
		Settings: map[string]string{"name": "gw1", "listen": "127.0.0.1", "http": "off", "write": "any", "gateway_role": "manager"},
		Trees:    []config.Tree{{Name: "conf", Path: path, Preset: "plain"}},
	}
	other := Request{
		Settings: map[string]string{"name": "gw2", "write": "never"},
		Trees:    []config.Tree{{Name: "conf", Path: path, Ignore: []string{"*.tmp"}}, {Name: "more", Path: "/more"}},
	}
	gateway := Request{Gateways: []setup.Request{{Kind: "nginx"}}, Plans: []setup.Plan{{Plan: kind.Plan{Trees: []config.Tree{
		{Name: "nginx", Path: path, Preset: "nginx", Hooks: config.Hooks{Check: "check", Health: "found"}}, {Name: "b", Path: "/b"},
	}}}}}
	health := gateway
	health.Health = new("found")
	empty := gateway
	empty.Health = new("")
	after := func(r Request) Flags {
		if err := r.Save(d); err != nil {
			t.Fatal(err)
		}
		return LastFlags(d)
	}
	const all = "name write trees.conf.ignore trees.more.path"
	for name, c := range map[string]struct {
		r         Request
		last      Flags
		asked     bool
		due, left string
	}{
		"other spellings":       {r: same, last: Flags{}},
		"changed flags":         {r: other, last: after(same), due: all},
		"unchanged flags":       {r: other, last: after(other), asked: true, left: all},
		"an upgraded container": {r: other, left: all},
		"an upgraded service":   {r: other, asked: true, due: "write trees.conf.ignore trees.more.path", left: "name"},
		"a new gateway":         {r: gateway, last: after(same), due: "trees.conf.hooks.check trees.conf.preset trees.b.path"},
		"an unchanged gateway":  {r: gateway, last: after(gateway)},
		"an upgraded gateway":   {r: gateway, asked: true},
		"an old empty health":   {r: empty, asked: true},
		"a new health hook":     {r: health, last: after(gateway), due: "trees.conf.hooks.health"},
	} {
		keys := func(all []Change) string {
			return strings.Join(lists.Map(all, func(c Change) string { return c.Key }), " ")
		}
		if due, left, err := c.r.Compare(d, nil, c.last, c.asked); err != nil || keys(due) != c.due || keys(left) != c.left {
			t.Errorf("%s: %v are due, and %v left: %v", name, due, left, err)
		}
	}
}
