package worktree

import (
	"strings"

	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// metaRewritten and a path form the key of a time in loop.State.Rewritten. Older versions change ancestors
// and leave these keys, so the value also has the ctime of its ancestor.
const metaRewritten = "rewritten/"

// encodeRewrite returns nil if the update has no such time.
func encodeRewrite(u loop.Update) []byte {
	if u.Ancestor == nil || u.Rewritten == 0 {
		return nil
	}
	e := newEncoder()
	e.int(u.Rewritten)
	e.int(u.Ancestor.Stamp.CTime)
	return e.b
}

func readRewrites(meta *sealed.Bucket, ancestors *loop.AncestorMap) (map[manifest.Path]int64, error) {
	times := map[manifest.Path]int64{}
	return times, meta.ForEach(func(k, v []byte) error {
		p, found := strings.CutPrefix(string(k), metaRewritten)
		if !found {
			return nil
		}
		d := newDecoder(v)
		at, ctime := d.int(), d.int()
		if a, agreed := ancestors.Get(manifest.Path(p)); agreed && a.Stamp.CTime == ctime {
			times[manifest.Path(p)] = at
		}
		return d.end("time of a write")
	})
}
