package release

import (
	"testing"

	"github.com/gatesync/gatesync/internal/policy/repair"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestOnlyAcceptedEditsPermitAReload(t *testing.T) {
	s := loop.Status{Noted: map[loop.Guard][]manifest.Path{loop.GuardCheck: {"a", "b"}}}
	both := map[manifest.Path]bool{"a": true, "b": true}
	if !allAccepted(s, both) || allAccepted(s, map[manifest.Path]bool{"a": true}) {
		t.Error("a reload must be possible exactly if the check has passed both edits")
	}
	if s.Notes = (map[manifest.Path]loop.Note{"b": {Why: repair.Reason{Left: true}.String()}}); allAccepted(s, both) {
		t.Error("an edit that a restore has left is loaded")
	}
}
