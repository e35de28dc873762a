package setup

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/syncer/product"
)

// Repoint returns the keys and values that take a node's trees from another directory of the plan's product to this one.
// It returns none unless the node has the plan's first tree there.
func (p Plan) Repoint(trees []config.Tree) (settings [][2]string) {
	want := p.Trees[0]
	at := slices.IndexFunc(trees, func(t config.Tree) bool { return t.Name == want.Name })
	if at < 0 || !p.IsNew(trees) {
		return nil
	}
	from, to := product.Of(want.Preset, trees[at].Path).Home, product.Of(want.Preset, want.Path).Home
	if from == "" || strings.TrimPrefix(trees[at].Path, from) != strings.TrimPrefix(want.Path, to) {
		return nil
	}
	for _, t := range trees {
		for _, place := range [][2]string{{"path", t.Path}, {"link", t.Link}} {
			if inside, ok := strings.CutPrefix(place[1], from+"/"); ok {
				settings = append(settings, [2]string{"trees." + t.Name + "." + place[0], filepath.Join(to, inside)})
			}
		}
	}
	return settings
}
