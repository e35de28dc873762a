package syncer

import (
	"sync"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// maxEchoes is the size of one generation of remembered files. At twice as many, the older half is
// forgotten, because a directory that is not watched yet has no events.
const maxEchoes = 4096

// echoFilter remembers the files that steps move into the tree. The event of such a move needs no look
// if that very file is at the path, because whatever else happens to it has an event of its own.
// Safe for concurrent use.
type echoFilter struct {
	mu           sync.Mutex
	newer, older map[manifest.Path]worktree.Staged
}

// expect notes a file that is about to be moved to p.
func (e *echoFilter) expect(p manifest.Path, file worktree.Staged) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.newer == nil || len(e.newer) == maxEchoes {
		e.newer, e.older = map[manifest.Path]worktree.Staged{}, e.newer
	}
	e.newer[p] = file
}

// take returns the file that is expected at p, for the first event about p alone. After any other
// event, a program may have moved the same file there.
func (e *echoFilter) take(p manifest.Path) (file worktree.Staged, expected bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if file, expected = e.newer[p]; !expected {
		file, expected = e.older[p]
	}
	delete(e.newer, p)
	delete(e.older, p)
	return file, expected
}
