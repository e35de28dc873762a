package syncer

import (
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

const (
	maxRenamedDirs = 64
	renamedDirTTL  = 5 * time.Minute
)

// renamedDirs remembers which directories were probably renamed, so that their files are not read again. A wrong
// guess is harmless, because a look trusts only a file with the recorded inode, size and times. Safe for concurrent use.
type renamedDirs struct {
	mu   sync.Mutex
	left manifest.Path // the directory that was last moved away
	list []renamedDir
}

type renamedDir struct {
	from, to manifest.Path
	at       time.Time
}

// leave notes that a directory was moved away.
func (r *renamedDirs) leave(dir manifest.Path) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.left = dir
}

// arrive notes a new directory. The kernel reports the two names of a rename one after the other.
func (r *renamedDirs) arrive(dir manifest.Path, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.left != "" {
		r.list, r.left = append(r.list[max(0, len(r.list)+1-maxRenamedDirs):], renamedDir{r.left, dir, now}), ""
	}
}

// recall gives the looks below new names what is known of the files under their old names.
func (r *renamedDirs) recall(looks []loop.LookAt, ancestors func() *loop.AncestorMap, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = slices.DeleteFunc(r.list, func(d renamedDir) bool { return now.Sub(d.at) > renamedDirTTL })
	if len(r.list) == 0 {
		return
	}
	known := ancestors()
	for i, at := range looks {
		for _, d := range r.list {
			if at.Read != nil || !at.Path.Under(d.to) {
				continue
			}
			if was, _ := known.Get(d.from + at.Path[len(d.to):]); was.Entry.Kind == manifest.File {
				was.Entry.MTime = was.Stamp.MTime
				looks[i].Read = &loop.Observation{Path: at.Path, Result: loop.Seen, Entry: was.Entry, Stamp: was.Stamp}
			}
		}
	}
}
