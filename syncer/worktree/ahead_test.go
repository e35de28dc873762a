package worktree

import (
	"os"
	"testing"
)

func TestRecordsThatAreReadAheadOpenAsOthersDo(t *testing.T) {
	for name, c := range map[string]struct {
		before    func(file string) error
		ancestors int
		lost      bool
	}{
		"whole":   {before: func(string) error { return nil }, ancestors: 1},
		"missing": {before: os.Remove},
		"damaged": {before: func(file string) error { return os.Truncate(file, 100) }, lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDirectory(t, "f", "old")
			must(t, c.before(d.cfg.Records))
			d.cfg.Ahead = ReadAhead(d.cfg.Records, d.cfg.BootID)
			tree, opened, err := Open(d.cfg, NoHooks())
			must(t, err)
			if st := opened.State; st.Ancestors.Len() != c.ancestors || st.Lost != c.lost {
				t.Errorf("%d ancestors in %+v", st.Ancestors.Len(), st)
			}
			must(t, d.cfg.Ahead.Close())
			_, err = tree.Conflicts() // the file belongs to the tree
			must(t, err)
			must(t, tree.Close())
		})
	}
}

func TestRecordsThatNoTreeTakesAreClosed(t *testing.T) {
	d := newDirectory(t, "f", "old")
	must(t, ReadAhead(d.cfg.Records, d.cfg.BootID).Close())
	must(t, d.open().Close())
}
