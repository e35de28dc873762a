package syncer

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
)

func TestAnUnreadableFileIsCountedUntilItTravels(t *testing.T) {
	t.Parallel()
	var sw errorfs.Switch
	h, b := committedFile(t, &sw, "f", "v1")
	counted := func(want int) func() bool {
		return func() bool {
			st, err := b.s.Status(t.Context())
			return err == nil && st.Loop.Unreadable == want
		}
	}

	sw.Set(errorfs.Func(func(op, name string) error {
		if strings.HasPrefix(op, "Open") && name == "closed" {
			return fs.ErrPermission
		}
		return nil
	}))
	b.write("closed", "v1")
	b.until("the file is counted", counted(1))

	sw.Set(errorfs.Func(func(string, string) error { return nil }))
	b.write("closed", "v2")
	h.committed(t, "closed", "v2")
	b.until("the file is no longer counted", counted(0))
}
