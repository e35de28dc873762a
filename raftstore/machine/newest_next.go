//go:build gatesync_nextformat

package machine

import (
	"github.com/gatesync/gatesync/manifest"
)

// MaxFormat is the newest format that this build understands.
const MaxFormat = 13

// This is the next version of gatesync, as far as its tests need one: it
// understands one format more, in which the machine does something visible. A
// real next version does the same: it raises MaxFormat, gives what is new a name
// with the number of its format, and asks has wherever it matters. These lines
// are then part of format.go.

// messagesNameFormat makes each commit name the format under which it was applied.
const messagesNameFormat feature = 13

func (s *state) worded(c manifest.Commit) manifest.Commit {
	if s.has(messagesNameFormat) {
		c.Message += "[format 13]"
	}
	return c
}
