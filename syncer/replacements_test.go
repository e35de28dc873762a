package syncer

import (
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// fullDisk is a root without free space while full is set.
type fullDisk struct {
	*vfs.Root
	full *atomic.Bool
}

func (d fullDisk) Free() (int64, error) {
	if d.full.Load() {
		return 0, nil
	}
	return d.Root.Free()
}

// release commits some files as one revision at some second. A file without content is removed.
func (h *hub) release(t *testing.T, second int, files map[string]string) {
	t.Helper()
	set := manifest.Changeset{ID: manifest.ChangesetID{Node: "elsewhere"}, Tree: "t", Time: int64(time.Duration(second) * time.Second)}
	for p, content := range files {
		h.mu.Lock()
		old, _ := h.tree.Get(manifest.Path(p))
		h.mu.Unlock()
		c := manifest.Change{Path: manifest.Path(p), Expect: old.Revision}
		if content != "" {
			ref, err := h.stores[0].PutBytes([]byte(content))
			must(t, err)
			c.New = manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: ref.Size, Digest: ref.Digest, MTime: set.Time}
		}
		set.Changes = append(set.Changes, c)
	}
	if res := h.commit(set); len(res.Refused) > 0 {
		t.Fatalf("refused: %+v", res.Refused)
	}
}

func TestPromise_NoSurpriseDelete_ARemovalWaitsForItsReplacement(t *testing.T) {
	t.Parallel()
	type files = map[string]string
	big := strings.Repeat("b", worktree.BigFile)
	for name, c := range map[string]struct {
		revisions   map[int]files // by their second
		full, later string        // the files on the full disk, and with room
	}{
		"replaced":          {map[int]files{10: {"a.xml": "", "n.json": "n"}}, "a.xml b.war", "b.war n.json"},
		"by a large file":   {map[int]files{10: {"b.war": "", "c.war": big + "2"}}, "a.xml b.war", "a.xml c.war"},
		"with an edit":      {map[int]files{10: {"b.war": "", "a.xml": "a2"}}, "a.xml b.war", "a.xml"},
		"in two revisions":  {map[int]files{10: {"n.xml": "n"}, 11: {"a.xml": ""}}, "a.xml b.war", "b.war n.xml"},
		"replaced twice":    {map[int]files{10: {"a.xml": "", "n.json": "n"}, 90: {"n.json": "", "o.js": "o"}}, "a.xml b.war", "b.war o.js"},
		"moved":             {map[int]files{10: {"a.xml": "", "m": "a", "b.war": "", "c.war": big}}, "c.war m", "c.war m"},
		"moved beside new":  {map[int]files{10: {"a.xml": "", "m": "a", "b.war": "", "n.json": "n"}}, "a.xml b.war", "m n.json"},
		"only deleted":      {map[int]files{10: {"a.xml": ""}}, "b.war", "b.war"},
		"deleted later":     {map[int]files{10: {"n.xml": "n"}, 20: {"a.xml": ""}}, "b.war", "b.war n.xml"},
		"an unrelated file": {map[int]files{10: {"n.log": "n"}, 11: {"a.xml": ""}}, "b.war", "b.war n.log"},
		"a replaced successor": {
			map[int]files{10: {"n.xml": "n"}, 11: {"a.xml": ""}, 90: {"n.xml": "", "o.js": "o"}}, "a.xml b.war", "b.war o.js",
		},
		"a replaced unrelated file": {
			map[int]files{10: {"n.log": "n"}, 11: {"a.xml": ""}, 90: {"n.log": "", "o.js": "o"}}, "b.war", "b.war o.js",
		},
	} {
		for _, daemon := range []string{"running", "stopped"} {
			t.Run(name+", "+daemon, func(t *testing.T) {
				t.Parallel()
				var full atomic.Bool
				h := newHub()
				b := newBox(t, h, "a")
				b.change = func(c *Config) {
					c.OpenRoot = func() (vfs.FS, error) {
						r, err := vfs.OpenRoot(b.root, vfs.Options{})
						return fullDisk{r, &full}, err
					}
				}
				h.release(t, 1, files{"a.xml": "a", "b.war": big, "last": "l"})
				b.start().has("b.war", big)
				b.settle()
				if full.Store(true); daemon == "stopped" {
					b.halt()
				}
				for _, second := range slices.Sorted(maps.Keys(c.revisions)) {
					h.release(t, second, c.revisions[second])
				}
				if daemon == "stopped" {
					b.start()
				}
				if c.full != c.later {
					b.awaitNoRoom(c.full == "a.xml b.war")
				}
				h.release(t, 1000, files{"last": ""}) // shows that the earlier removals have had their turn
				b.awaitNames(c.full)
				full.Store(false)
				b.halt()
				b.start().awaitNames(c.later)
			})
		}
	}
}

func TestRemovalWaitsForTheReplacementOfItsSuccessor(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	h := newHub()
	b := newBox(t, h, "a")
	b.change = func(c *Config) {
		c.OpenRoot = func() (vfs.FS, error) {
			r, err := vfs.OpenRoot(b.root, vfs.Options{})
			return fullDisk{r, &full}, err
		}
	}
	h.release(t, 1, map[string]string{"a.xml": "a", "keep": "k", "last": "l"})
	b.start().has("last", "l")
	b.settle()
	full.Store(true)
	h.release(t, 10, map[string]string{"n.xml": "n"})
	h.release(t, 11, map[string]string{"a.xml": ""})
	b.awaitNoRoom(true)
	h.release(t, 90, map[string]string{"n.xml": "", "o.json": "o"})
	h.release(t, 1000, map[string]string{"last": ""})
	b.awaitNames("a.xml keep")
	full.Store(false)
	b.awaitNames("keep o.json")
}

func (b *box) awaitNoRoom(oldFilesStay bool) {
	b.t.Helper()
	b.until("the status names the full disk", func() bool {
		st, err := b.s.Status(ctxOf(b.t))
		must(b.t, err)
		return len(st.Loop.Failing) > 0 && (!oldFilesStay || strings.Contains(st.Loop.Failing[0].Why, "delete the old files on this node"))
	})
}

func (b *box) awaitNames(want string) {
	b.t.Helper()
	b.until("the tree has "+want, func() bool {
		entries, err := os.ReadDir(b.root)
		must(b.t, err)
		var names []string
		for _, e := range entries {
			if e.Name() != manifest.MarkerDir {
				names = append(names, e.Name())
			}
		}
		return strings.Join(names, " ") == want
	})
}
