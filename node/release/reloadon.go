package release

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/gatesync/gatesync/vfs"
	"github.com/gatesync/gatesync/wait"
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
				if info.ModTime().After(s.newest) {
					s.newest = info.ModTime()
				}
			}
		}
	}
	return s, nil
}

// watchIgnored makes apply due when a file of hooks.reload_on has changed, rests, and passes the check.
func (g *Gate) watchIgnored(ctx context.Context) {
	var loaded, previous, warned string
	first := true
	for ended := ctx.Err(); ended == nil; ended = wait.For(ctx, reloadOnInterval) {
		now, err := vfs.Pass(g.hooks.mount, "stat", func() (fileStamps, error) { return stampsOf(g.cfg.Path, g.cfg.Hooks.ReloadOn) }, nil)
		if err != nil {
			continue // the tree reports a mount that hangs
		}
		if last := g.cfg.Record.Apply; first && (last == nil || now.newest.Before(last.At)) {
			loaded = now.text
		}
		rests := now.text == previous
		if first, previous = false, now.text; !rests || now.text == loaded {
			continue
		}
		switch why, err := cmp.Or(g.hooks.mainTree(), g).checkReleased(ctx); {
		case why == "" && err == nil:
			loaded = now.text
			g.Placed()
		case warned != now.text:
			warned = now.text
			g.cfg.Logger.Warn("a file of reload_on does not pass the check, so no reload follows", "tree", g.cfg.Tree, "why", why, "err", err)
		}
	}
}
