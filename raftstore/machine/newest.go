//go:build !gatesync_nextformat

package machine

import (
	"github.com/gatesync/gatesync/manifest"
)

// MaxFormat is the newest format that this build understands.
const MaxFormat = 12

// worded is the place where a later format may change what a commit says. No
// format does that yet, and newest_next.go shows how one would.
func (s *state) worded(c manifest.Commit) manifest.Commit { return c }
