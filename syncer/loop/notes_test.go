package loop

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/manifest"
)

func TestIndexSaysWhatAllNotesSay(t *testing.T) {
	paths := rapid.SampledFrom([]manifest.Path{"", "a", "a/b", "a/b/c", "a/b.c", "a-b", "ab", "b/a"})
	guards := rapid.SampledFrom([]Guard{GuardJoiner, GuardRecords, GuardUnread, GuardMassDelete, GuardHidden})
	notes := rapid.Map(guards, func(g Guard) Note { return Note{Guard: g} })
	rapid.Check(t, func(t *rapid.T) {
		l := newBulk(State{Notes: rapid.MapOf(paths, notes).Draw(t, "saved")}).loop
		t.Repeat(map[string]func(*rapid.T){
			"note":   func(t *rapid.T) { l.note(paths.Draw(t, "path"), notes.Draw(t, "note")) },
			"forget": func(t *rapid.T) { l.forget(paths.Draw(t, "path")) },
			"": func(t *rapid.T) {
				dir, under, unknown := paths.Draw(t, "dir"), map[manifest.Path]Note{}, false
				for p, n := range l.notes {
					if p.Under(dir) {
						under[p] = n
					}
					unknown = unknown || n.Guard != GuardMassDelete && n.Guard != GuardHidden
				}
				if got := maps.Collect(l.notesUnder(dir)); !maps.Equal(got, under) || l.UnknownHeld() != unknown {
					t.Fatalf("of %v: %v under %q, unknown ones: %v", l.notes, got, dir, l.UnknownHeld())
				}
			},
		})
	})
}
