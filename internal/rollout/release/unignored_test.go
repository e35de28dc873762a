package release

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestTheCheckSeesNoCommittedVersionOfAnIgnoredPath(t *testing.T) {
	ignore, err := manifest.NewIgnore("", []string{"local/"})
	if err != nil {
		t.Fatal(err)
	}
	u := newUnignored(ignore)
	for _, kind := range []manifest.Kind{manifest.Dir, manifest.Dir, manifest.File, manifest.Dir} {
		m := manifest.New()
		m.Set("local", manifest.Node{Entry: manifest.Entry{Kind: kind}})
		if hidden := u.of(m).Len() == 0; hidden != (kind == manifest.Dir) || m.Len() != 1 {
			t.Errorf("%s: hidden is %v, and the original has %d paths", kind, hidden, m.Len())
		}
	}
}
