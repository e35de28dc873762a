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
