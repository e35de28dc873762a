package artifact

import (
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// This file has the values for a gateway that runs several versions of an application at once.

// Retirer is a Follower whose gateway may delete the earlier version of an application by itself, when no client needs that.
type Retirer interface {
	// Retires reports whether the gateway will delete a file, because a later version is committed.
	// It reads no disk, and any goroutine may call it.
	Retires(p manifest.Path, committed *manifest.Manifest) bool
}

// Versions says whether a gateway can take a new version beside the one that runs.
type Versions struct {
	// Obstacle says why it can take none, and what to do. It is "" if it can.
	Obstacle string
	// Configured has the applications with settings outside of the tree, which a version would lack. They are named by Unit.Application.
	// It also has the name of each version that the gateway would delete for a later one, although it needs it: see Pinned.
	Configured []string
	// Retires is set if its node leaves a deleted earlier version to it. That may be so despite an Obstacle.
	Retires bool
}

// Pinned returns the versions that no other one may outrank. Unlike the name of an application, theirs have no slash.
func (v Versions) Pinned() []manifest.Path {
	return lists.Collect(v.Configured, func(name string) (manifest.Path, bool) { return manifest.Path(name), !strings.Contains(name, "/") })
}
