package syncer

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestLooksRecallTheFilesOfARenamedDirectory(t *testing.T) {
	known, now := loop.NewAncestorMap(), time.Unix(1, 0)
	known.Set("old/a/f", loop.Ancestor{Entry: manifest.Entry{Kind: manifest.File}, Stamp: loop.Stamp{Ino: 7}})
	var r renamedDirs
	r.leave("old")
	r.arrive("x/new", now)
	r.arrive("made", now)
	looks := []loop.LookAt{{Path: "x/new/a/f"}, {Path: "x/new/a/g"}, {Path: "made/a/f"}}
	r.recall(looks, func() *loop.AncestorMap { return known }, now)
	if looks[0].Read == nil || looks[0].Read.Stamp.Ino != 7 || looks[1].Read != nil || looks[2].Read != nil {
		t.Errorf("%+v", looks)
	}
}
