package main

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestRoomBreaches(t *testing.T) {
	tests := []struct{ name, from, dependency, want string }{
		{"down", "internal/rollout/planner", "syncer/repair", ""},
		{"the same room", "internal/rollout/handover", "internal/rollout/turn", ""},
		{"a top folder", "internal/base/text", "manifest", ""},
		{"from a top folder", "node", "internal/command/client", ""},
		{"up", "syncer/repair", "internal/rollout/planner", "in a higher room"},
		{"no room", "internal/helpers", "manifest", "in no room"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := pkg{ImportPath: module + "/" + tt.from, Imports: []string{"fmt"}, Deps: []string{module + "/" + tt.dependency}}
			expect(t, roomBreaches([]pkg{p}), tt.want)
		})
	}
}

func TestARoomHidesNoImportOfAHigherLevel(t *testing.T) {
	p := pkg{ImportPath: module + "/blob", Imports: []string{module + "/internal/rollout/planner"}}
	expect(t, layerBreaches([]pkg{p}), "")

	p.Deps = []string{module + "/syncer/loop"}
	expect(t, layerBreaches([]pkg{p}), "strictly down")
}

func TestARoomListsItsPackages(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{"internal/edits/doc.go": {Data: []byte("//\trules  of a tree\n")}}); err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]string{
		"edits": "", "edits/rules": "", "edits/rules/inner": "", "kinds/beacon": "", "edits/rule": "lacks rule",
	} {
		got, err := unlistedInRooms(dir, []pkg{{ImportPath: module + "/internal/" + name}})
		if err != nil {
			t.Fatal(err)
		}
		expect(t, got, want)
	}
}
