package vfs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"golang.org/x/sys/unix"
)

var (
	// ErrRootMissing reports that the path of the root does not exist or cannot be read.
	ErrRootMissing = errors.New("the tree's directory is missing. Nothing is deleted elsewhere. If it is a mount, mount it; if it was deleted, `gatesync restore` makes it anew")
	// ErrRootReplaced reports that the path of the root leads to another directory than
	// the one that was opened.
	ErrRootReplaced = errors.New("another directory has taken the place of the tree's root (unmounted, or replaced)")
	// ErrNotRegular reports that the path is no regular file.
	ErrNotRegular = errors.New("not a regular file")
	// ErrNotDir reports that the path is no directory.
	ErrNotDir = errors.New("not a directory")
	// ErrIsDir reports that the path is a directory.
	ErrIsDir = errors.New("is a directory")
	// ErrNotSymlink reports that the path is no symbolic link.
	ErrNotSymlink = errors.New("not a symbolic link")
	// ErrNotEmpty reports that the directory is not empty.
	ErrNotEmpty = errors.New("directory not empty")
	// ErrChanged reports that another file has taken the place of the expected one.
	ErrChanged = errors.New("the file was replaced by another one in the meantime")
	// ErrNoExchange reports that the file system cannot swap two names (NFS).
	ErrNoExchange = errors.New("the filesystem cannot exchange two names")
	// ErrNoLink reports that a file cannot get a second name: the file system has no hard
	// links, or the kernel refuses them for files of other users (fs.protected_hardlinks).
	ErrNoLink = errors.New("the file cannot get a second name")
	// ErrMountPoint reports that another file is mounted on this one.
	ErrMountPoint = errors.New("a file is mounted there, so the name can neither be removed nor replaced: unmount it first")
	// ErrWriter reports that a program has the file open for writing.
	ErrWriter = errors.New("a program has the file open for writing")
	// ErrNoLease reports that leases do not work for this file, because it is on NFS or
	// belongs to another user.
	ErrNoLease = errors.New("leases are not supported for this file")
	// ErrLeased reports that this File already holds a lease.
	ErrLeased = errors.New("the file is leased already")
	// ErrName reports that a string is not the name of a single file.
	ErrName = errors.New("not a single file name")

	errNoParent = fmt.Errorf("%w: its parent is no directory", fs.ErrNotExist)
)

// pathError adds the operation and the path to an error.
func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	path = cmp.Or(path, ".")
	return &fs.PathError{Op: op, Path: path, Err: err}
}

// parentError turns the error of opening a parent directory into the error for the path
// below it. If the parent is a file or a symlink, the path does not exist.
func parentError(err error) error {
	if errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return errNoParent
	}
	return err
}

// unsupported reports whether an error means that the kernel or the file system lacks an
// operation. Sandboxes answer with EPERM or EACCES instead, which callers check where
// that matters.
func unsupported(err error) bool {
	return errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EOPNOTSUPP)
}
