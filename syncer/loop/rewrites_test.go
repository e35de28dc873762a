package loop

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyALaterWriteOverwritesAWithheldChange(t *testing.T) {
	const changedAt = 100
	agreed := Stamp{Ino: 1, MTime: 10, CTime: 10}
	for name, c := range map[string]struct {
		stamp         Stamp
		hasWriteEvent bool
		want          bool
	}{
		"a copy over the file":      {Stamp{Ino: 1, MTime: 101, CTime: 101}, true, true},
		"a new file under its name": {Stamp{Ino: 2, MTime: 10, CTime: 101}, false, true},
		"a touch":                   {Stamp{Ino: 1, MTime: 101, CTime: 101}, false, false},
		"a copy before the change":  {Stamp{Ino: 1, MTime: 99, CTime: 99}, true, false},
		"no write":                  {agreed, false, false},
	} {
		l := &Loop{cfg: Config{IsChangeWithheld: func(_ manifest.Path, before int64, _ bool) bool { return changedAt < before }}}
		w := &work{path: "shop.car", obs: &Observation{Result: Seen}, written: c.hasWriteEvent}
		w.evidence.here = true
		s := sides{disk: manifest.Entry{Kind: manifest.File}, stamp: c.stamp, ancestor: Ancestor{Stamp: agreed}}
		if got := l.overwritesWithheldChange(w, s); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
