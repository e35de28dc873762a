// Package vfs is the only way to the files of a tree on disk. Its operations are rooted
// in one directory and cannot leave it. It also offers what else gatesync needs of the
// system: leases, mounts, calls that may hang, and safe replacement of the daemon's own
// files. It works on Linux only.
//
// # What it promises
//
//   - No operation follows a symbolic link in any element of a path. So no operation ends
//     outside the root, whatever the tree contains or becomes during the call. The kernel
//     sees to it (openat2 with RESOLVE_BENEATH and RESOLVE_NO_SYMLINKS). Where the kernel
//     or a sandbox refuses openat2, vfs opens each element with O_NOFOLLOW instead.
//     Every path is validated again, even if its type says that it was.
//   - The gateway's user may own the tree and the directory above it, and may swap any
//     name while the daemon works. A change applies to the file that was looked at, or
//     fails. Whatever another user has put in the place of the staging directory is refused
//     and not changed, unless it is an empty directory.
//   - No operation blocks on a FIFO or touches a device. Only regular files are opened,
//     with O_NONBLOCK.
//   - Operations use the directory that was opened, not the path under which it was
//     opened. Check reports when the path leads elsewhere by now (unmounted, replaced).
//     Call it before you believe that a file is missing.
//   - No descriptor of a directory inside the tree is kept between two calls, because the
//     directory can be renamed in between. Finding the parent costs one openat2, which
//     takes some microseconds at any depth.
//
// # Staging
//
// A Root owns a staging directory (mode 0700) on the file system of the tree. Content is
// written and flushed there, and then moved into the tree. What is removed from the tree
// moves there first. The caller chooses the names. ListStaged lists what an earlier run
// has left. vfs never removes it by itself, because it may be the only copy of an edit.
// The staging directory is beside the root if that works, because hot deployers do not
// look there. Otherwise it is .gatesync/staging.
//
// # Leases
//
// File.Lease shows that no program writes to a file: the kernel refuses a read lease
// while the file is open for writing anywhere on this machine. When a program opens the
// file for writing later, the kernel lets it wait until the lease is released. A
// goroutine of the Root releases the lease at once, so a gateway never waits. After that
// the lease is no longer Intact.
//
// # Zeros
//
// Long runs of zeros in written content become holes, so sparse files stay sparse.
//
// # Who calls it
//
// syncer scans, reads, stages and moves files with it, and flushes them. node and blob
// use the functions for the daemon's own files. All types are safe for concurrent use
// unless they say otherwise. No lock is held during a call into the file system, so an
// operation that hangs on a dead mount delays no other one, Close included.
//
// The package errorfs wraps any FS and makes operations fail by name, for tests.
package vfs
