package syncer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestAnotherDirectorySavesTheEditsThatItLacks(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ refused, restart bool }{{}, {refused: true}, {restart: true}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			t.Parallel()
			h, b := committedFile(t, nil, "f", "old")
			b.halt()
			h.setRefuse(errors.New("no quorum"))
			if test.refused {
				b.change = func(c *Config) {
					c.Check = func(context.Context, []manifest.Change, []manifest.Change) ([]manifest.Change, string, error) {
						return nil, "wrong", nil
					}
				}
			}
			b.write("f", "mine")
			b.write("g", "in both")
			b.start()
			b.until("the edits wait", func() bool {
				st, err := b.s.Status(ctxOf(t))
				return err == nil && st.Loop.Unsent+len(st.Loop.Noted[loop.GuardCheck]) == 2
			})
			if test.restart {
				b.halt()
			}
			must(t, os.Mkdir(b.root+".new", 0o755))
			must(t, os.WriteFile(b.root+".new/f", []byte("old"), 0o644))
			must(t, os.WriteFile(b.root+".new/g", []byte("in both"), 0o644))
			must(t, os.Rename(b.root, b.root+".old"))
			must(t, os.Rename(b.root+".new", b.root))
			if test.restart {
				b.start()
				b.until("the root is lost", b.lost)
				_, err := b.s.Rule(ctxOf(t), loop.Approve)
				must(t, err)
			}
			b.until("the edit is saved", func() bool { return len(conflictsOf(t, b)) > 0 })
			oneConflict(t, b, "f", "mine")
		})
	}
}
