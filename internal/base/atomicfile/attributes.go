package atomicfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// maxExtended is the kernel's limit for the value of an extended attribute, and for the list of their names.
const maxExtended = 64 << 10

const accessList = "system.posix_acl_access"

// Attributes decide who may use a file.
type Attributes struct {
	Mode  fs.FileMode
	Owner Owner
	// Extended has the access list, the security label and the other extended attributes, by name.
	Extended map[string][]byte
}

// AttributesOf reads those of an open file. It leaves out the kernel's signatures of the content.
func AttributesOf(f *os.File) (Attributes, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return Attributes{}, err
	}
	a := Attributes{Mode: fs.FileMode(st.Mode).Perm(), Owner: Owner{UID: int(st.Uid), GID: int(st.Gid)}}

	size, err := unix.Flistxattr(int(f.Fd()), nil)
	if errors.Is(err, errors.ErrUnsupported) || err == nil && size == 0 {
		return a, nil
	}
	buffer := make([]byte, maxExtended)
	if size, err = unix.Flistxattr(int(f.Fd()), buffer); err != nil {
		return Attributes{}, fmt.Errorf("the extended attributes of %s: %w", f.Name(), err)
	}

	a.Extended = map[string][]byte{}
	for name := range strings.SplitSeq(string(buffer[:size]), "\x00") {
		if name == "" || name == "security.ima" || name == "security.evm" {
			continue
		}
		size, err := unix.Fgetxattr(int(f.Fd()), name, buffer)
		if err != nil {
			return Attributes{}, fmt.Errorf("the attribute %s of %s: %w", name, f.Name(), err)
		}
		a.Extended[name] = bytes.Clone(buffer[:size])
	}
	return a, nil
}

// ReplaceAs is Replace for a file that must have some attributes. It changes nothing if the file cannot get all of them.
func ReplaceAs(path string, content []byte, a Attributes) error {
	return ReplaceWith(path, content, a, func(*os.File) error { return nil })
}

// ReplaceWith is ReplaceAs, and calls finish before the new file gets its name.
func ReplaceWith(path string, content []byte, a Attributes, finish func(*os.File) error) error {
	err := Put(path, content, func(f *os.File) error {
		if err := a.give(f); err != nil {
			return err
		}
		return errors.Join(finish(f), f.Sync())
	})
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// TryIn returns the error that ReplaceAs would have with the attributes in a directory. It leaves no file behind.
func (a Attributes) TryIn(dir string) error {
	f, err := os.CreateTemp(dir, TempPattern)
	if err != nil {
		return err
	}
	return errors.Join(a.give(f), f.Close(), os.Remove(f.Name()))
}

// give sets only what differs, because a user may keep a label or a group that the same user may not set.
func (a Attributes) give(f *os.File) error {
	has, err := AttributesOf(f)
	if err != nil {
		return err
	}

	if has.Owner != a.Owner {
		if err := unix.Fchown(int(f.Fd()), a.Owner.UID, a.Owner.GID); err != nil {
			return fmt.Errorf("a new file cannot get the owner and the group %d:%d: %w", a.Owner.UID, a.Owner.GID, err)
		}
	}
	if isInherited := has.Extended[accessList] != nil && a.Extended[accessList] == nil; isInherited {
		if err := unix.Fremovexattr(int(f.Fd()), accessList); err != nil {
			return fmt.Errorf("a new file cannot lose the access list of its directory: %w", err)
		}
	}
	for name, value := range a.Extended {
		if own, exists := has.Extended[name]; exists && bytes.Equal(own, value) {
			continue
		}
		if err := unix.Fsetxattr(int(f.Fd()), name, value, 0); err != nil {
			return fmt.Errorf("a new file cannot get the attribute %s: %w", name, err)
		}
	}
	return f.Chmod(a.Mode)
}
