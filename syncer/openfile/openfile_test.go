package openfile

import (
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestIsComplete(t *testing.T) {
	for name, c := range map[string]struct {
		path    manifest.Path
		content string
		age     time.Duration
		want    bool
	}{
		"a rested document":      {"userstores/a.xml", "<a/>", Rest, true},
		"a clock that was reset": {"a.xml", "<a/>", -time.Hour, true},
		"a fresh document":       {"a.xml", "<a/>", Rest - 1, false},
		"half of a document":     {"a.xml", "<a><b/>", time.Hour, false},
		"an empty file":          {"a.xml", "", time.Hour, false},
		"a preallocated file":    {"a.xml", "<a/>\x00\x00", time.Hour, false},
		"another kind of file":   {"a.log", "<a/>", time.Hour, false},
		"a document too large":   {"a.xml", "<a/>" + strings.Repeat(" ", MaxSize), time.Hour, false},
	} {
		if got := IsComplete(c.path, strings.NewReader(c.content), int64(len(c.content)), c.age); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
