package integration

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/treediff"
)

// snapshot is the content of a tree as the test itself has read it. It has the kind,
// the mode, and the SHA-256 of the content or target of each path.
type snapshot = treediff.Tree

// reader reads trees. It remembers the digest of each file until the inode, size,
// mtime or ctime changes, so that repeated reads are cheap. Safe for concurrent use.
type reader struct {
	mu   sync.Mutex
	seen map[stamp]string
}

type stamp struct {
	dev, ino     uint64
	size         int64
	mtime, ctime syscall.Timespec
}

func newReader() *reader { return &reader{seen: map[stamp]string{}} }

// read returns the snapshot of a tree. It leaves out only .gatesync at the root, so
// a forgotten temporary file is a difference. The error is errMoving if the tree
// changes meanwhile.
func (r *reader) read(root string) (snapshot, error) {
	s := snapshot{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(root, path)
		switch rel {
		case ".":
			return nil
		case ".gatesync":
			return filepath.SkipDir
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%v", info.Mode())
		switch {
		case info.Mode().IsRegular():
			sum, err := r.sum(path, info)
			if err != nil {
				return err
			}
			what += fmt.Sprintf(" %d %s", info.Size(), sum)
		case info.Mode()&fs.ModeSymlink != 0:
			target, err := os.Readlink(path)
			if err != nil {
				return err
			}
			what += " -> " + target
		}
		s[rel] = what
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errMoving
	}
	return s, err
}

var errMoving = errors.New("the tree changes while it is read")

func (r *reader) sum(path string, info fs.FileInfo) (string, error) {
	st := info.Sys().(*syscall.Stat_t)
	k := stamp{st.Dev, st.Ino, st.Size, st.Mtim, st.Ctim}
	r.mu.Lock()
	sum, ok := r.seen[k]
	r.mu.Unlock()
	if ok {
		return sum, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	after, err := f.Stat()
	if err != nil {
		return "", err
	}
	if a := after.Sys().(*syscall.Stat_t); a.Ino != st.Ino || a.Size != st.Size || a.Mtim != st.Mtim || a.Ctim != st.Ctim {
		return "", errMoving
	}
	sum = hex.EncodeToString(h.Sum(nil))
	r.mu.Lock()
	r.seen[k] = sum
	r.mu.Unlock()
	return sum, nil
}

// fileCount counts the regular files of a tree.
func fileCount(s snapshot) (n int) {
	for _, what := range s {
		if strings.HasPrefix(what, "-") {
			n++
		}
	}
	return n
}

// write writes a file in place, as most tools do, and creates its directories.
func write(t testing.TB, root, path, content string) {
	t.Helper()
	if err := writeFile(root, path, content); err != nil {
		t.Fatal(err)
	}
}

func writeFile(root, path, content string) error {
	p := filepath.Join(root, path)
	if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
		return err
	}
	return os.WriteFile(p, []byte(content), 0o644)
}

// remove removes files and whole directories.
func remove(t testing.TB, root string, paths ...string) {
	t.Helper()
	for _, p := range paths {
		if err := os.RemoveAll(filepath.Join(root, p)); err != nil {
			t.Fatal(err)
		}
	}
}

// rename renames a path within a tree.
func rename(t testing.TB, root, from, to string) {
	t.Helper()
	if err := os.Rename(filepath.Join(root, from), filepath.Join(root, to)); err != nil {
		t.Fatal(err)
	}
}

// content returns the content of a file, or "" if it does not exist.
func content(root, path string) string {
	b, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		return ""
	}
	return string(b)
}

// checkFile returns an error unless the file at a path has exactly this content.
func checkFile(root, path, want string) error {
	if got := content(root, path); got != want {
		return fmt.Errorf("%s holds %.60q, want %.60q", filepath.Join(root, path), got, want)
	}
	return nil
}
