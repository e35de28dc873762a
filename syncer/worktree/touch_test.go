package worktree

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestOnlyAUsersTouchIsAnEdit(t *testing.T) {
	cars, err := manifest.NewIgnore("", []string{"*.car"})
	if err != nil {
		t.Fatal(err)
	}
	tree := &Tree{cfg: Config{Access: func() access.Policy { return access.Policy{Supported: true, Level: access.ModeOnly, Touch: cars} }}}
	file := manifest.Entry{Kind: manifest.File, Mode: 0o644}
	at := loop.LookAt{Path: "a.car", Was: loop.Ancestor{Entry: file, Stamp: loop.Stamp{Ino: 1, CTime: 1, MTime: 1}}}

	for later, want := range map[time.Duration]uint16{artifact.OfferStep: 0, 3 * artifact.OfferStep: 0, time.Second: 1, -time.Hour: 1} {
		st := vfs.Stat{Kind: manifest.File, Ino: 1, MTime: 1 + int64(later)}
		if got := tree.withAttributes(file, st, at).Touches; got != want {
			t.Errorf("%s later, it has %d touches", later, got)
		}
	}
}

func TestANewTimeIsATouchWhateverToolHasBroughtIt(t *testing.T) {
	const ofAuthor, here = int64(50_500 * time.Millisecond), int64(70_500 * time.Millisecond)
	was := loop.Ancestor{Entry: manifest.Entry{MTime: ofAuthor}, Stamp: loop.Stamp{Ino: 1, CTime: 1, MTime: here}}

	for name, c := range map[string]struct {
		mtime int64
		want  bool
	}{
		"rsync of a later build":          {here + int64(time.Minute), true},
		"rsync of an earlier build":       {int64(time.Second), true},
		"the author's rsync on this node": {ofAuthor, false},
		"a copy with its times":           {here, false},
		"an archive with whole seconds":   {int64(70 * time.Second), false},
	} {
		if got := isTouched(vfs.Stat{Ino: 2, MTime: c.mtime}, was); got != c.want {
			t.Errorf("%s is a touch: %t", name, got)
		}
	}
}
