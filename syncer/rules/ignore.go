package rules

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Ignored returns the paths that the cluster's rules ignore, or nil if they have neither a preset nor patterns.
func Ignored(cluster Set) *manifest.Ignore {
	valid := Merge(cluster, nil)
	if valid[Preset] == nil && valid[Ignore] == nil {
		return nil
	}
	ignore, _ := manifest.NewIgnore(valid.Value(Preset), valid[Ignore]) // Merge has left out what is invalid
	return ignore
}

// Updated returns the rules that a member will have with those of the cluster, given the ones that it has reported.
func Updated(cluster Set, reported *pb.TreeRules) *pb.TreeRules {
	valid := Merge(cluster, nil)
	preset := reported.GetPreset()
	if preset == "" || preset == "plain" {
		preset = cmp.Or(valid.Value(Preset), preset)
	}
	patterns := reported.GetIgnore()
	if len(lists.Without(valid[Ignore], patterns)) > 0 {
		patterns = slices.Concat(valid[Ignore], lists.Without(patterns, valid[Ignore]))
	}
	return &pb.TreeRules{Tree: reported.GetTree(), Preset: preset, Ignore: patterns}
}

// WithoutReload returns the paths that travel without a reload, or nil.
// The gateway's own patterns come first, so that a rule can except them.
func WithoutReload(cluster Set, ofGateway ...string) *manifest.Ignore {
	return pathsOf(Set{NoReload: slices.Concat(ofGateway, cluster[NoReload])}, NoReload)
}

// BusyFiles returns the paths that programs write all the time, or nil.
func BusyFiles(cluster Set) *manifest.Ignore { return pathsOf(cluster, Busy) }

func pathsOf(cluster Set, key string) (paths *manifest.Ignore) {
	if valid := Merge(cluster, nil)[key]; valid != nil {
		paths, _ = manifest.NewIgnore("", valid) // Merge has left out what is invalid
	}
	return paths
}
