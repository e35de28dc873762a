package atomicfile

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"golang.org/x/sys/unix"
)

// listFor returns an access list that also lets one user read.
func listFor(uid uint32) []byte {
	const version, anybody = 2, 1<<32 - 1
	list := binary.LittleEndian.AppendUint32(nil, version)
	for _, entry := range [][3]uint32{{1, 6, anybody}, {2, 4, uid}, {4, 0, anybody}, {0x10, 4, anybody}, {0x20, 0, anybody}} {
		list = binary.LittleEndian.AppendUint32(list, entry[0]|entry[1]<<16) // the tag and the permissions
		list = binary.LittleEndian.AppendUint32(list, entry[2])
	}
	return list
}

func attributesAt(t *testing.T, path string) Attributes {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	a, err := AttributesOf(f)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return a
}

func TestAReplacedFileKeepsWhoMayUseIt(t *testing.T) {
	for _, own := range [][]byte{nil, listFor(7)} {
		dir := t.TempDir()
		path := filepath.Join(dir, "server.xml")
		err := errors.Join(os.WriteFile(path, []byte("old"), 0o640), unix.Setxattr(dir, "system.posix_acl_default", listFor(9), 0))
		if own != nil {
			err = errors.Join(err, unix.Setxattr(path, accessList, own, 0))
		}
		if err != nil {
			t.Fatal(err)
		}

		want := attributesAt(t, path)
		if err := errors.Join(want.TryIn(dir), ReplaceAs(path, []byte("new"), want)); err != nil {
			t.Fatal(err)
		}
		if got := attributesAt(t, path); !reflect.DeepEqual(got, want) || len(got.Extended[accessList]) != len(own) {
			t.Errorf("the file has %+v, want %+v", got, want)
		}
	}
}

func TestAFileStaysIfItWouldLoseAnAttribute(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "server.xml")
	if err := os.WriteFile(path, []byte("old"), 0o640); err != nil {
		t.Fatal(err)
	}
	a := attributesAt(t, path)
	a.Extended = map[string][]byte{"unknown.label": []byte("x")}

	tried, replaced := a.TryIn(dir), ReplaceAs(path, []byte("new"), a)
	content, _ := os.ReadFile(path)
	entries, _ := os.ReadDir(dir)
	if tried == nil || replaced == nil || string(content) != "old" || len(entries) != 1 {
		t.Errorf("the errors are %v and %v, and %v has %q; want two errors and only the old file", tried, replaced, entries, content)
	}
}
