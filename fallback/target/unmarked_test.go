package target_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/fallback/target"
)

// A target has no .gatesync once its cluster allows that, and still recognizes its directory.
func TestUnmarkedTarget(t *testing.T) {
	for _, marked := range []bool{true, false} {
		b := newCachingFixture(t)
		write(t, b.src, someFiles(5))
		if marked {
			b.mustPush()
			b.mustPush()
		}
		for _, unmarked := range []bool{true, true, false} {
			b.opts.Unmarked = unmarked
			b.mustPush()
			if _, err := os.Lstat(filepath.Join(b.dst, ".gatesync")); !errors.Is(err, fs.ErrNotExist) {
				t.Fatalf("marked before: %v; .gatesync is there: %v", marked, err)
			}
		}
		if err := errors.Join(os.Rename(b.dst, b.dst+".away"), os.Mkdir(b.dst, 0o755)); err != nil {
			t.Fatal(err)
		}
		_, err := b.push()
		if no := (*target.RefusedError)(nil); !errors.As(err, &no) || no.Code != target.CodeRootBare {
			t.Fatal(err)
		}
	}
}
