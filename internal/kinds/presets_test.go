package kinds

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// Package manifest has its own copy of a released preset, and that one counts.
func TestThePresetOfAKindIsTheReleasedOne(t *testing.T) {
	isUnpacked := func(dir manifest.Path) bool { return dir == "shop" }
	for _, gateway := range known {
		own := gateway.Traits().Preset
		if own == nil {
			continue
		}

		released, err := manifest.NewIgnore(gateway.Name(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := released.Unpacked(isUnpacked).Match("shop", true); got != own.UnpacksWARs {
			t.Errorf("%s ignores an unpacked WAR: %v, and its traits say %v", gateway.Name(), got, own.UnpacksWARs)
		}
		patterns := slices.DeleteFunc(released.Patterns(), func(p string) bool { return p == "/*/" }) // it stands for unpacked WARs
		if !slices.Equal(own.Ignores, patterns) || own.Rank != nil || own.Clashes != nil {
			t.Errorf("%s has rules in its traits that package manifest would not use: %+v", gateway.Name(), own)
		}
		got, want := manifest.Missing(gateway.Name(), nil), manifest.Missing("plain", own.Ignores)
		if !slices.Equal(got, want) {
			t.Errorf("%s replicates %q of an editor's files, and its traits say %q", gateway.Name(), got, want)
		}
	}
}
