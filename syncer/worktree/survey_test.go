package worktree

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Without leases, as on NFS, each file must rest for a second before it is read. One survey must
// read all files nevertheless, and Keep must be able to read them again.
func TestSurveyWithoutLeasesReadsEveryFile(t *testing.T) {
	d := newDirectory(t, "00", "content 0")
	want := []manifest.Path{"00"}
	for i := 1; i < 30; i++ {
		want = append(want, manifest.Path(fmt.Sprintf("%02d", i)))
		d.write(string(want[i]), fmt.Sprint("content ", i))
	}
	d.cfg.OpenRoot = func() (vfs.FS, error) {
		root, err := d.openRoot()
		return errorfs.Wrap(root, errorfs.Func(func(op, _ string) error {
			if op == errorfs.FileLease {
				return vfs.ErrNoLease
			}
			return nil
		})), err
	}
	c, err := OpenCopy(d.cfg, manifest.OrderOf(""), true, false)
	must(t, err)
	defer func() { must(t, c.Close()) }()

	var got []manifest.Path
	must(t, c.Survey(t.Context(), func(v Surveyed) error {
		if digest := manifest.DigestOf(fmt.Append(nil, "content ", len(got))); v.Result != loop.Seen || v.Entry.Digest != digest {
			t.Errorf("%s: the survey says %v, %q", v.Path, v.Result, v.Why)
		}
		got = append(got, v.Path)
		return nil
	}))
	if !slices.Equal(got, want) {
		t.Errorf("surveyed %q, want %q", got, want)
	}
	for _, p := range want {
		if obs, err := c.Keep(t.Context(), p); err != nil || obs.Result != loop.Seen || !d.cfg.Blobs.Has(obs.Entry.Digest) {
			t.Errorf("%s was not kept: %v, %q, %v", p, obs.Result, obs.Why, err)
		}
	}
}
