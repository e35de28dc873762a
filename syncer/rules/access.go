package rules

import (
	"slices"

	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/manifest"
)

// AccessPolicy returns what the cluster's rules say about access and times.
func AccessPolicy(cluster Set) access.Policy {
	valid := Merge(cluster, nil) // leaves out what is invalid
	p := access.Policy{Level: access.Class(valid.Value(Access))}
	p.Root, _ = access.ParseRoot(valid.Value(RootAccess))
	if valid[Touch] != nil {
		p.Touch, _ = manifest.NewIgnore("", valid[Touch])
	}
	return p
}

// HasPatterns reports whether the values of a key are patterns of paths.
func HasPatterns(key string) bool {
	return slices.Contains([]string{Ignore, Touch, NoReload, Busy}, key)
}

// isList reports whether a key has a list of values.
func isList(key string) bool { return HasPatterns(key) || key == URLs }
