package release

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/longlock"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// reloadOnInterval is the pause between two looks at the files of hooks.reload_on.
const reloadOnInterval = time.Second

// fileStamps describes some files. Its text changes with each edit.
type fileStamps struct {
	text   string
	newest time.Time
}

func stampsOf(dir, patterns string) (s fileStamps, err error) {
	root := os.DirFS(dir)
	for pattern := range strings.FieldsSeq(patterns) {
		names, err := fs.Glob(root, pattern)
		if err != nil {
			return s, err
		}
		for _, name := range names {
			if info, err := fs.Stat(root, name); err == nil { // otherwise it counts as deleted
				s.text += fmt.Sprintln(name, info.Size(), info.Mode(), info.ModTime().UnixNano())
				s.newest = lists.Latest(s.newest, info.ModTime())
			}
		}
	}
	return s, nil
}

// ignoredFiles has the stamps of the files of hooks.reload_on.
type ignoredFiles struct {
	mu               longlock.Mutex
	known            bool
	loaded, previous string
}

func (g *Gate) watchIgnored(ctx context.Context) {
	for ended := ctx.Err(); ended == nil && g.cfg.Hooks.ReloadOn != ""; ended = await.For(ctx, reloadOnInterval) {
		g.lookAtIgnored(ctx, false)
	}
}

// lookAtIgnored makes the check and apply due if a file of hooks.reload_on has changed.
// Unless its writer is known to have finished, it must be the same as at the last look.
func (g *Gate) lookAtIgnored(ctx context.Context, finished bool) {
	if g.hooks == nil || g.cfg.Hooks.ReloadOn == "" {
		return
	}
	f := &g.hooks.ignored
	f.mu.Lock()
	defer f.mu.Unlock()
	now, err := vfs.Pass(g.mount, "stat", func() (fileStamps, error) { return stampsOf(g.cfg.Path, g.cfg.Hooks.ReloadOn) }, nil)
	if err != nil {
		return // the tree reports a mount that hangs
	}
	if last := g.cfg.Record.Apply; !f.known && (last == nil || now.newest.Before(last.At)) {
		f.loaded = now.text
	}
	finished = finished || now.text == f.previous
	f.known = true
	f.previous = now.text
	if !finished || now.text == f.loaded {
		return
	}
	if g.onTrial() { // a refusal would count against the change on trial
		if why, err := g.runMainCheck(ctx); why != "" || err != nil {
			return
		}
	}
	f.loaded = now.text
	g.hooks.unchecked.Store(true)
	g.Placed()
}
