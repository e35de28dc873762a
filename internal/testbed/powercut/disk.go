package powercut

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Disk is a file system whose power can be cut. Snapshot and During may be called
// from any goroutine, Cut only from the goroutine of the test.
type Disk struct {
	// Path is the mount point.
	Path string

	tb    testing.TB
	dir   string
	quiet sync.RWMutex
	cuts  int
	image string
	ext4  string // where the image is mounted; Path, unless FUSE lies between them
	saved string // the file of the last snapshot, or ""
}

// size is enough for small trees. A snapshot copies all of it.
const size = 48 << 20

// Need skips a test that cannot cut the power here, and says what is missing.
// A test that creates a disk in each of many subtests calls it first, so that it is skipped once.
func Need(tb testing.TB) {
	tb.Helper()
	if os.Geteuid() != 0 {
		tb.Skip("needs root: a power cut is made with a loop device")
	}
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		tb.Skip("needs the Debian package e2fsprogs: a power cut is made with an ext4 file system")
	}
}

// New creates an empty disk, which is removed at the end of the test.
// With GATESYNC_POWERCUT=fuse it is the same as NewFUSE.
func New(tb testing.TB) *Disk {
	tb.Helper()
	return newDisk(tb, os.Getenv("GATESYNC_POWERCUT") == "fuse")
}

// NewFUSE is New for a disk that is reached through a FUSE daemon. The kernel passes fsync on to it, but not syncfs.
func NewFUSE(tb testing.TB) *Disk {
	tb.Helper()
	return newDisk(tb, true)
}

func newDisk(tb testing.TB, fuse bool) *Disk {
	tb.Helper()
	Need(tb)
	d := &Disk{tb: tb, dir: tb.TempDir()}
	d.Path, d.image = filepath.Join(d.dir, "disk"), filepath.Join(d.dir, "image")
	d.must(os.Mkdir(d.Path, 0o755))
	d.ext4 = d.Path
	if fuse {
		if _, err := exec.LookPath("bindfs"); err != nil {
			tb.Skip("needs the Debian package bindfs")
		}
		d.ext4 = filepath.Join(d.dir, "ext4")
		d.must(os.Mkdir(d.ext4, 0o755))
	}

	f, err := os.Create(d.image)
	d.must(err)
	d.must(f.Truncate(size))
	d.must(f.Close())
	d.run("mkfs.ext4", "-q", "-F", "-m", "0", d.image)
	d.mount()
	tb.Cleanup(func() {
		if err := d.unmount(); err != nil {
			tb.Log("powercut: ", err)
		}
	})
	return d
}

// During runs op, which may flush data. No snapshot is taken meanwhile, because the
// copy takes milliseconds and would mix several moments of one flush. Surviving a cut
// within a flush is the task of the file system.
func (d *Disk) During(op func()) {
	d.quiet.RLock()
	defer d.quiet.RUnlock()
	op()
}

// Snapshot saves what a power cut at this moment would leave.
func (d *Disk) Snapshot() error {
	d.quiet.Lock()
	defer d.quiet.Unlock()
	d.cuts++
	saved := filepath.Join(d.dir, fmt.Sprintf("image-%d", d.cuts))
	if err := copyFile(saved, d.image); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	d.saved = saved
	return nil
}

// Cut replaces the disk by the last snapshot, as a machine finds it when its power
// returns. Files that are still open belong to the old disk.
func (d *Disk) Cut() {
	d.tb.Helper()
	if d.saved == "" {
		d.tb.Fatal("powercut: there is no snapshot")
	}
	d.must(d.unmount())
	d.must(os.Remove(d.image))
	d.image, d.saved = d.saved, ""
	d.mount()
}

func (d *Disk) mount() {
	d.tb.Helper()
	d.run("mount", "-t", "ext4", "-o", "loop,data=writeback,noauto_da_alloc,commit=300", d.image, d.ext4)
	if d.ext4 != d.Path {
		d.run("bindfs", d.ext4, d.Path)
	}
}

// unmount detaches the disk, because a process that another test is starting may hold
// descriptors of it until its exec. A FUSE daemon ends with its mount.
func (d *Disk) unmount() error {
	if d.ext4 != d.Path {
		if err := unix.Unmount(d.Path, unix.MNT_DETACH); err != nil {
			return err
		}
	}
	return unix.Unmount(d.ext4, unix.MNT_DETACH)
}

func (d *Disk) run(name string, args ...string) {
	d.tb.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		d.tb.Fatalf("powercut: %s: %v: %s", name, err, out)
	}
}

func (d *Disk) must(err error) {
	d.tb.Helper()
	if err != nil {
		d.tb.Fatal("powercut: ", err)
	}
}

func copyFile(to, from string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	if _, err = io.Copy(out, in); err != nil {
		_ = out.Close()
		return err
	}
	return out.Close()
}
