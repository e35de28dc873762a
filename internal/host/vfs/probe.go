package vfs

import (
	"crypto/rand"
	"errors"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// probeMove checks that files can move from stage into the root. Comparing device numbers is
// not enough, because bind mounts, project quotas and encryption refuse renames, too. If only a
// real move can show it, probeMove moves a file into the .gatesync directory and removes it.
func probeMove(rootfd, stage int, local bool) error {
	a, err := fstat(rootfd)
	if err != nil {
		return err
	}
	b, err := fstat(stage)
	if err != nil {
		return err
	}
	if a.Dev != b.Dev {
		return unix.EXDEV
	}
	if local && !restrictsMoves(rootfd) && !restrictsMoves(stage) {
		// The kernel compares the mounts before it looks for the file.
		if err := unix.Renameat(stage, probeName(), rootfd, probeName()); !errors.Is(err, unix.ENOENT) {
			return err
		}
		return nil
	}
	err = unix.Mkdirat(rootfd, manifest.MarkerDir, 0o700)
	if err == nil {
		// It was made for the probe alone. It stays if another node has put its marker
		// into it by then.
		defer func() { _ = unix.Unlinkat(rootfd, manifest.MarkerDir, unix.AT_REMOVEDIR) }()
	} else if !errors.Is(err, unix.EEXIST) {
		return err
	}
	inner, err := openat(rootfd, manifest.MarkerDir, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer unix.Close(inner)
	name := probeName()
	fd, err := openat(stage, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	_ = unix.Close(fd)
	if err := moveNew(stage, name, inner, name); err != nil {
		_ = unix.Unlinkat(stage, name, 0)
		return err
	}
	return unix.Unlinkat(inner, name, 0)
}

// restrictsMoves reports whether a directory has a project quota or is encrypted.
func restrictsMoves(dirfd int) bool {
	const encrypted, projectInherit = 0x800, 0x20000000 // see ioctl_iflags(2)
	return chattrFlags(dirfd)&(encrypted|projectInherit) != 0
}

// probeName returns a random name, because several nodes can probe a shared mount at once.
func probeName() string { return "probe-" + rand.Text()[:16] }

// probe finds out what works. It uses files of its own in the staging directory.
func (r *Root) probe() (c Capabilities, err error) {
	r.caps.Leases = true // to be tried
	err = r.stage.move(func(dirfd int) error {
		if st := (unix.Statfs_t{}); unix.Fstatfs(dirfd, &st) == nil {
			c.Size = int64(st.Blocks) * st.Bsize
		}
		a, b := probeName(), probeName()
		defer func() { _ = unix.Unlinkat(dirfd, a, 0); _ = unix.Unlinkat(dirfd, b, 0) }()
		from, err := openat(dirfd, a, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		defer unix.Close(from)
		probeModes(dirfd, from, &c)
		r.caps.NoChmod = c.NoChmod // probeLease creates a file
		c.Leases = leasable(r.root.descriptor) && r.probeLease()
		to, err := openat(dirfd, b, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		defer unix.Close(to)
		c.Exchange = unix.Renameat2(dirfd, a, dirfd, b, unix.RENAME_EXCHANGE) == nil
		if _, err := unix.Write(from, make([]byte, 4096)); err != nil {
			return nil // OpenRoot has to work on a full disk, too
		}
		c.Reflink = unix.IoctlFileClone(to, from) == nil
		return nil
	})
	return c, err
}

// leasable reports whether leases on the file system of d are reliable. NFSv4 grants a lease only
// while the server has given it a delegation. Otherwise it fails with the error that means "a
// writer", and it breaks the lease for the daemon's own renames, so that no deletion would
// ever be done. SMB behaves alike.
func leasable(d *descriptor) bool {
	var st unix.Statfs_t
	return d.do(func(fd int) error { return unix.Fstatfs(fd, &st) }) == nil &&
		!slices.Contains([]int64{unix.NFS_SUPER_MAGIC, unix.SMB_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC}, int64(st.Type))
}

// probeLease takes a lease on a file that no program writes.
func (r *Root) probeLease() bool {
	// Between fork and exec a child process has a copy of every descriptor, and the kernel
	// would take it for a writer.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	name := probeName()
	w, err := r.Create(name, 0o600)
	if err != nil {
		return false
	}
	defer func() { _ = r.RemoveStaged(name) }()
	if err := w.Close(); err != nil {
		return false
	}
	f, err := r.OpenStaged(name)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = f.Lease()
	return err == nil
}
