package trees

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// However a tree changes, the summary has the digest that manifest.RootDigest computes from
// all of it.
func TestSummaryReadsOnlyWhatChanged(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	anc, all := loop.NewAncestorMap(), manifest.New()
	changed := map[manifest.Path]bool{}
	set := func(p manifest.Path, e manifest.Entry) {
		if changed[p.Dir()] = true; e.IsDir() || all.Entry(p).IsDir() {
			changed[p] = true
		}
		if e.Absent() {
			anc.Delete(p)
			all.Delete(p)
			return
		}
		anc.Set(p, loop.Ancestor{Entry: e})
		all.Set(p, manifest.Node{Entry: e})
	}
	d := digests{of: map[manifest.Path]manifest.Digest{}}
	for range 500 {
		dir := manifest.Path(fmt.Sprintf("d%d", r.IntN(4)))
		for _, p := range []manifest.Path{dir, dir.Join("sub")} {
			if all.Entry(p).Absent() {
				set(p, manifest.Entry{Kind: manifest.Dir, Mode: 0o755})
			}
		}
		if r.IntN(10) == 0 {
			var below []manifest.Path
			all.Under(dir, func(p manifest.Path, _ manifest.Node) bool { below = append(below, p); return true })
			for _, p := range append(below, dir) {
				set(p, manifest.Entry{})
			}
		} else {
			text := []byte{byte(r.IntN(256))}
			name := fmt.Sprintf("sub/f%d", r.IntN(5))
			if r.IntN(2) == 0 {
				name = "sub.x"
			}
			set(dir+"/"+manifest.Path(name), manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: 1, Digest: manifest.DigestOf(text)})
		}
		agreed := loop.Agreed{Ancestors: anc}
		for p := range changed {
			agreed.Changed = append(agreed.Changed, p)
		}
		clear(changed)
		d.take(agreed)
		if got, want := d.dir("", anc), all.RootDigest(); got != want {
			t.Fatalf("the digest is %v, and %v of the whole tree", got, want)
		}
	}
}

func TestTheLastSummaryStandsInForABusyTree(t *testing.T) {
	anc := loop.NewAncestorMap()
	anc.Set("f", loop.Ancestor{Entry: manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: 7}})
	answers := func(uint64) (loop.Agreed, error) { return loop.Agreed{Ancestors: anc, All: true}, nil }
	busy := func(uint64) (loop.Agreed, error) { return loop.Agreed{}, context.DeadlineExceeded }
	var d digests
	if s, ok := d.sum(busy); ok {
		t.Errorf("a tree that has never answered has %+v", s)
	}
	want, _ := d.sum(answers)
	if got, ok := d.sum(busy); !ok || got != want || got.Files != 1 || got.Bytes != 7 {
		t.Errorf("got %+v, %v; want %+v", got, ok, want)
	}
}
