package vfs

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestSubmountsAreVisibleMountsOfFileServers(t *testing.T) {
	const (
		root = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
		apis = "2 1 0:50 / /srv/tree/my\\040apis rw - nfs4 filer:/apis rw\n"
	)
	for name, c := range map[string]struct{ table, want string }{
		"one":                {root + apis, "my apis"},
		"root listed last":   {apis + root, "my apis"},
		"two":                {root + apis + "3 1 0:51 / /srv/tree/a/b rw - nfs filer:/b rw\n", "a/b, my apis"},
		"nested":             {root + apis + "3 2 0:51 / /srv/tree/my\\040apis/b rw - nfs filer:/b rw\n", "my apis"},
		"hidden":             {root + apis + "3 1 8:1 /copy /srv/tree rw - ext4 /dev/sda1 rw\n", ""},
		"bound by systemd":   {root + apis + "3 1 8:1 /srv /srv rw - ext4 /dev/sda1 rw\n" + apis, "my apis"},
		"in a root on NFS":   {root + "3 1 0:51 / /srv/tree rw - nfs filer:/b rw\n" + apis, ""},
		"local volume":       {root + "3 1 8:2 / /srv/tree/a rw - xfs /dev/sda2 rw\n", ""},
		"read-only":          {root + "3 1 0:51 / /srv/tree/a ro - nfs filer:/b ro\n", ""},
		"in a similar place": {root + "3 1 0:51 / /srv/tree2/a rw - nfs filer:/b rw\n", ""},
	} {
		var dirs []manifest.Path
		for _, m := range submountsIn(c.table, "/srv/tree") {
			dirs = append(dirs, m.pathIn("/srv/tree"))
		}
		if got := manifest.SubtreesOf(dirs...).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
