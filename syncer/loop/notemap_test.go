package loop

import (
	"maps"
	"slices"
	"testing"
	"time"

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
				for p, n := range l.notes.byPath {
					if p.Under(dir) {
						under[p] = n
					}
					unknown = unknown || n.Guard != GuardMassDelete && n.Guard != GuardHidden
				}
				if got := maps.Collect(l.notes.under(dir)); !maps.Equal(got, under) || l.UnknownHeld() != unknown {
					t.Fatalf("of %v: %v under %q, unknown ones: %v", l.notes.byPath, got, dir, l.UnknownHeld())
				}
				by := map[Guard][]manifest.Path{}
				for _, p := range slices.SortedFunc(maps.Keys(l.notes.byPath), manifest.Compare) {
					by[l.notes.at(p).Guard] = append(by[l.notes.at(p).Guard], p)
				}
				if st := l.Status(); !maps.Equal(st.Notes, l.notes.byPath) || !maps.EqualFunc(st.Noted, by, slices.Equal) {
					t.Fatalf("of %v the status has %v and %v", l.notes.byPath, st.Notes, st.Noted)
				}
			},
		})
	})
}

func TestHeldDeletionsAreNotReadAgainForEachStatus(t *testing.T) {
	const n = 200
	b := withFolder(n)
	b.gone = []manifest.Path{"old"}
	b.run(Hinted{Paths: b.gone})
	b.pass(time.Minute)
	first := b.loop.Status()
	b.run(Hinted{Paths: []manifest.Path{"other.xml"}})
	next := b.loop.Status()
	if next.Revision == first.Revision || next.Missing != n+1 {
		t.Fatalf("revision %d after %d, and %d entries are missing", next.Revision, first.Revision, next.Missing)
	}
	if &first.Noted[GuardMassDelete][0] != &next.Noted[GuardMassDelete][0] {
		t.Error("a change of another path has made it list them again")
	}
}
