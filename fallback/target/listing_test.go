package target

import (
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// maskRecorder is an empty root that notes the last ACL mask that it was given.
type maskRecorder struct {
	vfs.FS
	mask uint32
}

func (*maskRecorder) ReadDir(manifest.Path) ([]vfs.Entry, error)  { return nil, nil }
func (*maskRecorder) Chmod(manifest.Path, vfs.Stat, uint32) error { return nil }

func (r *maskRecorder) Grant(_ manifest.Path, _ vfs.Stat, _ vfs.Owner, _, mask uint32) error {
	r.mask = mask
	return nil
}

func TestListedRootPassesOnTheACLMask(t *testing.T) {
	ignore, err := manifest.NewIgnore("", nil)
	if err != nil {
		t.Fatal(err)
	}
	root := &maskRecorder{}
	listed := listRoot(t.Context(), root, ignore, 0o777)
	if err := listed.Grant("key", vfs.Stat{}, vfs.Owner{}, 0o700, 0o040); err != nil || root.mask != 0o040 {
		t.Errorf("the root got the mask %o: %v", root.mask, err)
	}
}
