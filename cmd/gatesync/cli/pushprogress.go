package cli

import (
	"sync"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/work"
)

// pushProgress shows the progress of a push like that of other long work. Safe for concurrent
// use.
type pushProgress struct {
	mu   sync.Mutex
	bars *progress
}

// newPushProgress shows how far a push is, on standard error.
func (a *app) newPushProgress() *pushProgress {
	return &pushProgress{bars: a.newProgress("push")}
}

// phases names the work of each phase of a push.
var phases = map[string]string{"look": "compare files", "send": "send content", "apply": "put files in place"}

// show takes new figures.
func (p *pushProgress) show(x target.Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bars.set(phases[x.Phase], x.Tree, work.Amount{Items: uint64(x.Done), Bytes: uint64(x.Bytes)}, work.Amount{Items: uint64(x.Total), Bytes: uint64(x.Of)}, x.Wire)
}

// end restores the terminal.
func (p *pushProgress) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bars.end()
}
