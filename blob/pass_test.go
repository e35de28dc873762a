package blob

import (
	"bytes"
	"io"
	"os"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// A blob that is read in passing comes whole, and does not stay in memory.
func TestPassLeavesTheMemory(t *testing.T) {
	s := openAt(t, t.TempDir(), Options{})
	content := content(1, 3*passStep+5)
	ref, err := s.Put(bytes.NewReader(content))
	if err == nil {
		err = s.Flush()
	}
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.Open(ref.Digest)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	r.Pass()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, content) {
		t.Errorf("%d bytes of other content: %v", len(got), err)
	}
	if cached := inMemory(t, r.File(), len(content)); cached > passStep {
		t.Errorf("%d of %d bytes are still in memory", cached, len(content))
	}
	small, err := s.Put(bytes.NewReader(content[:9]))
	if err != nil {
		t.Fatal(err)
	}
	packed, err := s.Open(small.Digest)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	packed.Pass() // a pack has other blobs, too
	if got, err := io.ReadAll(packed); err != nil || manifest.DigestOf(got) != small.Digest {
		t.Errorf("a small blob: %q %v", got, err)
	}
}

// inMemory returns how much of a file the kernel keeps in memory. It returns 0 for a file system
// that has no other place. It reads nothing, because the kernel would then read ahead.
func inMemory(t *testing.T, f *os.File, size int) (cached int) {
	t.Helper()
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &fs); err != nil {
		t.Fatal(err)
	}
	if fs.Type == unix.TMPFS_MAGIC {
		return 0
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(mapped)
	pages := make([]byte, (size+os.Getpagesize()-1)/os.Getpagesize())
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(size), uintptr(unsafe.Pointer(&pages[0]))); errno != 0 {
		t.Fatal(errno)
	}
	for _, state := range pages {
		cached += int(state&1) * os.Getpagesize()
	}
	return cached
}
