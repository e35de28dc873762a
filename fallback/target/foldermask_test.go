package target

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFolderDoesNotGiveTheMaskToTheGroup(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(os.WriteFile(dir+"/key", nil, 0o600), os.WriteFile(dir+"/plain", nil, 0o600), os.Chmod(dir+"/plain", 0o640))
	if err != nil {
		t.Fatal(err)
	}
	acl := []byte{2, 0, 0, 0}
	for _, e := range [][2]byte{{0x01, 6}, {0x02, 4}, {0x04, 0}, {0x10, 4}, {0x20, 0}} { // owner, user 9, group, mask, others
		acl = append(acl, e[0], 0, e[1], 0, 9, 0, 0, 0)
	}
	if err := unix.Setxattr(dir+"/key", "system.posix_acl_access", acl, 0); err != nil {
		t.Skip(err)
	}
	f, err := OpenFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	m, _, err := f.Tree(t.Context(), "")
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	if key, plain := m.Entry("key").Mode, m.Entry("plain").Mode; key != 0o600 || plain != 0o640 {
		t.Errorf("the modes are %o and %o", key, plain)
	}
}
