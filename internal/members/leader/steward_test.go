package leader

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

func TestNextSteward(t *testing.T) {
	nonce := func(node string) cluster.NodeNonce { return cluster.NodeNonce{Node: cluster.NodeID(node), Nonce: node} }
	g := func(node string, sees ...cluster.NodeNonce) cluster.MountReport {
		return cluster.MountReport{Node: cluster.NodeID(node), Nonce: node, Sees: sees, Storage: "auto"}
	}
	a, b := g("a", nonce("b")), g("b", nonce("a"))
	local, misses, joining := b, b, a
	local.Storage = "local"
	misses.Misses = []cluster.NodeNonce{nonce("a")}
	joining.Joiner = true
	well, dead, silent, unfit := Life{Alive: true}, Life{Dead: true}, Life{}, Life{Alive: true, Unfit: true}
	for _, c := range []struct {
		name      string
		sightings []cluster.MountReport
		members   []cluster.NodeID
		steward   cluster.NodeID
		lives     map[cluster.NodeID]Life
		want      cluster.NodeID // "" for no change
	}{
		{"the lowest", []cluster.MountReport{a, b}, []cluster.NodeID{"a", "b"}, "", map[cluster.NodeID]Life{"a": well, "b": well}, "a"},
		{"who knows what stands there goes first", []cluster.MountReport{joining, b}, []cluster.NodeID{"a", "b"}, "", map[cluster.NodeID]Life{"a": well, "b": well}, "b"},
		{"the present one stays", []cluster.MountReport{a, b}, []cluster.NodeID{"a", "b"}, "b", map[cluster.NodeID]Life{"a": well, "b": well}, ""},
		{"silent is not dead", []cluster.MountReport{a, b}, []cluster.NodeID{"a", "b"}, "b", map[cluster.NodeID]Life{"a": well, "b": silent}, ""},
		{"dead", []cluster.MountReport{a, b}, []cluster.NodeID{"a", "b"}, "a", map[cluster.NodeID]Life{"a": dead, "b": well}, "b"},
		{"its root hangs", []cluster.MountReport{a, b}, []cluster.NodeID{"a", "b"}, "a", map[cluster.NodeID]Life{"a": unfit, "b": well}, "b"},
		{"nobody is well", []cluster.MountReport{a, b}, []cluster.NodeID{"a", "b"}, "a", map[cluster.NodeID]Life{"a": unfit, "b": unfit}, ""},
		{"local is nobody's steward", []cluster.MountReport{a, local}, []cluster.NodeID{"a", "b"}, "a", map[cluster.NodeID]Life{"a": dead, "b": well}, ""},
		{"alone, the other has not answered", []cluster.MountReport{a}, []cluster.NodeID{"a"}, "", map[cluster.NodeID]Life{"a": well, "b": well}, ""},
		{"alone, the other is silent", []cluster.MountReport{a}, []cluster.NodeID{"a"}, "", map[cluster.NodeID]Life{"a": well, "b": silent}, ""},
		{"alone, the other is dead", []cluster.MountReport{a}, []cluster.NodeID{"a"}, "", map[cluster.NodeID]Life{"a": well, "b": dead}, "a"},
		{"alone, the other does not see it", []cluster.MountReport{a, misses}, []cluster.NodeID{"a"}, "", map[cluster.NodeID]Life{"a": well, "b": well}, "a"},
	} {
		id, ok := NextSteward(cluster.Shares{Sightings: c.sightings}, cluster.Mount{ID: "m", Members: c.members, Steward: c.steward}, func(id cluster.NodeID) Life { return c.lives[id] })
		if id != c.want || ok != (c.want != "") {
			t.Errorf("%s: %q %v, want %q", c.name, id, ok, c.want)
		}
	}
}
