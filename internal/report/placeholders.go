package report

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

// placeholderCache has the last result for each tree, because a search walks all its files.
type placeholderCache struct {
	mu     sync.Mutex
	byTree map[string]placeholderSearch
}

type placeholderSearch struct {
	of    searchedTree
	found []status.Placeholder
}

// searchedTree is all that the result of a search depends on.
type searchedTree struct {
	revision   manifest.Revision
	path, link string
}

// placeholders lists the committed files that the gateway has left unfinished, each with its remedy.
func (r *Report) placeholders(t config.Tree) []status.Placeholder {
	gateway, leavesSome := kinds.Named(t.Preset).(kind.LeavesPlaceholders)
	view, known := r.Log.View(t.Name)
	if !known || !leavesSome {
		return nil
	}

	search := placeholderSearch{of: searchedTree{view.Revision, t.Path, t.Link}}
	if last := r.searches.get(t.Name); last.of == search.of {
		return slices.Clone(last.found)
	}

	found, final := gateway.Placeholders(kind.CommittedTree{Path: t.Path, Link: t.Link, Files: view.Manifest, Read: r.readBlob}, time.Now())
	for _, p := range found {
		search.found = append(search.found, status.Placeholder{Path: string(p.Path), Remedy: p.Remedy})
	}
	if final {
		r.searches.put(t.Name, search)
	}
	return slices.Clone(search.found)
}

func (c *placeholderCache) get(tree string) placeholderSearch {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byTree[tree]
}

func (c *placeholderCache) put(tree string, search placeholderSearch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byTree == nil {
		c.byTree = map[string]placeholderSearch{}
	}
	c.byTree[tree] = search
}

func (r *Report) readBlob(d manifest.Digest) ([]byte, error) {
	content, err := r.Blobs.Open(d)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return io.ReadAll(content)
}
