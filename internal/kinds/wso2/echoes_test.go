package wso2

import (
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/artifact/wire"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/manifest"
)

func TestAnOfferStaysOpenUntilAllGatewaysHavePolled(t *testing.T) {
	found := time.Unix(1e9, 0)
	offered := found.Add(20 * time.Second)
	var e echoes
	e.note([]manifest.Path{apiFile}, offered, found, carbon.StockTimers)

	e.expire(offered.Add(carbon.StockTimers.Poll + carbon.StockTimers.Pause))
	if r := e.addTo(artifact.Report{}); !r.Open.Equal(found) || !r.Awaited.Equal(found) || len(r.Items) != 1 || len(r.Offered) != 1 {
		t.Errorf("within a poll: %+v", r)
	}

	e.expire(offered.Add(2 * carbon.StockTimers.Poll))
	if r := e.addTo(artifact.Report{}); !r.Open.IsZero() || !r.Awaited.IsZero() || len(r.Items) != 0 || len(r.Offered) != 0 {
		t.Errorf("after it: %+v", r)
	}
}

// openings is a tree that records the files that are opened.
type openings struct {
	vfs.FS
	paths *[]manifest.Path
}

func (o openings) Open(p manifest.Path) (vfs.File, error) {
	*o.paths = append(*o.paths, p)
	return o.FS.Open(p)
}

func TestANodeOpensTheArtifactsThatAnotherHasOffered(t *testing.T) {
	for name, c := range map[string]struct{ offered, want []manifest.Path }{
		"no offer":        {},
		"an artifact":     {offered: []manifest.Path{apiFile}, want: []manifest.Path{apiFile}},
		"an unknown path": {offered: []manifest.Path{"other.xml"}},
	} {
		var mate artifact.Summary
		var opened []manifest.Path
		i := newInstallation(t)
		use := i.tree.Use
		i.tree.Mates = func() []*artifact.Summary { return []*artifact.Summary{nil, &mate} }
		i.tree.Use = func(fn func(vfs.FS) error) error {
			return use(func(root vfs.FS) error { return fn(openings{root, &opened}) })
		}
		i.start()
		f := Gateway{}.Follow(i.tree)
		i.want(f, 0, artifact.Runs)

		opened = nil
		mate = wire.Decode(wire.Encode(&artifact.Summary{Offered: c.offered}))
		f.Look(artifact.Facts{Now: time.Now().Add(time.Second)})

		if !slices.Equal(opened, c.want) {
			t.Errorf("%s: it has opened %q, want %q", name, opened, c.want)
		}
	}
}
