package mounttable

import (
	"errors"
	"os"
	"testing"

	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// A link inside the mount shows whether Resolve has looked there, which would hang with the file server.
func TestAFileServerIsNeverEntered(t *testing.T) {
	dir := realpath.Of(t.TempDir())
	mount := dir + "/mount"
	if err := errors.Join(os.Mkdir(mount, 0o755), os.Symlink("mount/server", dir+"/tree"), os.Symlink("inside", mount+"/server")); err != nil {
		t.Fatal(err)
	}
	table, find := tablePath, mountOf
	t.Cleanup(func() { tablePath, mountOf = table, find })

	hangs := map[string]bool{"nfs": true, "nfs4": true, "cifs": true, "fuse": true, "fuse.sshfs": true, "ext4": false}
	for fileSystem, mayHang := range hangs {
		line := "40 1 0:50 / " + mount + " rw - " + fileSystem + " files:/export rw\n"
		tablePath = dir + "/mountinfo"
		mountOf = func(string) (vfs.Mount, error) { return vfs.ParseMount(line) }
		if err := os.WriteFile(tablePath, []byte(line), 0o644); err != nil {
			t.Fatal(err)
		}

		want := mount + "/inside"
		if mayHang {
			want = mount + "/server"
		}
		if resolved, isRemote := Resolve(dir + "/tree"); resolved != want || isRemote != mayHang {
			t.Errorf("on %s it has got to %s, and remote is %t", fileSystem, resolved, isRemote)
		}
	}
}
