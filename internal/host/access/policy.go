package access

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/manifest"
)

// Class says whether an account is a user or a group.
type Class string

// The classes. They are also values of the rule `access`, as ModeOnly is.
const (
	Owner    Class = "owner"
	Group    Class = "group"
	ModeOnly Class = "mode"
)

// Of returns the account of this class that an entry names.
func (c Class) Of(e manifest.Entry) manifest.Account {
	owner, group := e.Accounts()
	if c == Owner {
		return owner
	}
	return group
}

// Policy is what the cluster's rules say about access and times in a tree.
type Policy struct {
	Supported bool             // the format of the log has accounts, touches, masks and links between trees
	Masks     bool             // it also has exact masks
	Level     Class            // "" if no rule is set
	Touch     *manifest.Ignore // matches the files whose touch is replicated; may be nil
	Root      manifest.Entry   // the original directory of the tree; absent if all users may read it
	// RootConfirmed reports whether the directory of another member is still as closed as Root. It may be nil.
	RootConfirmed func() bool
}

// Replicates reports whether an account of an entry travels. Both do if the entry is closed to other users, because its
// accounts then decide who can read it. Only the rule access=mode turns that off.
func (p Policy) Replicates(c Class, e manifest.Entry) bool {
	always := p.Level == Owner || p.Level == c
	return p.Supported && (always || p.Level != ModeOnly && isClosed(e))
}

// isClosed reports whether other users cannot read a file, or cannot list or enter a directory.
func isClosed(e manifest.Entry) bool {
	if e.IsDir() {
		return e.Mode&0o005 != 0o005
	}
	return e.Mode&0o004 == 0
}

// Narrow returns the mode for a file that cannot have its group. Group and others keep what both had.
func Narrow(mode uint32) uint32 {
	both := mode >> 3 & mode & 0o7
	return mode&^0o077 | both<<3 | both
}

// MakeRoot makes the directory of a tree, with those above it. Its sticky bit tells the daemon to give it the
// access of the original before the first file arrives.
func MakeRoot(path string) error {
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(path)), 0o755); err != nil {
		return err
	}
	return os.Mkdir(path, 0o755|fs.ModeSticky)
}

// EnsureRoot is MakeRoot for a directory that may exist.
func EnsureRoot(path string) error {
	if MakeRoot(path) == nil {
		return nil
	}
	return os.MkdirAll(path, 0o755)
}

// IsNewRoot reports whether a directory with this mode is as MakeRoot has left it.
func IsNewRoot(mode uint32) bool { return mode&0o1022 == 0o1000 }

// IsWider reports whether a directory with this mode is open to a group or to others that its original shuts out.
func IsWider(mode uint32, original manifest.Entry) bool {
	return !original.Absent() && mode&^original.Mode&0o055 != 0
}

// ParseRoot reads a value like "0750,root:www-data". The accounts are optional.
func ParseRoot(value string) (manifest.Entry, error) {
	digits, accounts, _ := strings.Cut(value, ",")
	owner, group, _ := strings.Cut(accounts, ":")
	mode, err := strconv.ParseUint(digits, 8, 9)
	e := manifest.Entry{Kind: manifest.Dir, Mode: uint32(mode)}.WithAccounts(manifest.Account(owner), manifest.Account(group))
	if err != nil || e.Validate() != nil {
		return manifest.Entry{}, fmt.Errorf("%q is no mode with an owner and a group: write it like 0750,root:www-data", value)
	}
	return e, nil
}

// FormatRoot returns the value that ParseRoot reads, or "" for a directory that all users may read.
func FormatRoot(mode, uid, gid uint32) string {
	if mode&0o055 == 0o055 {
		return ""
	}
	var names Names
	return fmt.Sprintf("%04o,%s:%s", mode&0o777, names.Account(Owner, uid, false), names.Account(Group, gid, false))
}
