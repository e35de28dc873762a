package target_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/testbed/poll"
)

// newCachingFixture returns a fixture whose pushes remember the folder.
func newCachingFixture(t *testing.T) *fixture {
	b := newFixture(t)
	b.digests = filepath.Join(t.TempDir(), "digests")
	return b
}

// waitForFileClock waits until the clock of the file system is well past all earlier writes. A push
// does not trust the times of a file that has just been written, and reads it again the next time.
func waitForFileClock(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	now := func() time.Time {
		write(t, dir, map[string]string{"probe": "x"})
		st, err := os.Stat(filepath.Join(dir, "probe"))
		if err != nil {
			t.Fatal(err)
		}
		return st.ModTime()
	}
	start := now()
	poll.Until(t, "the clock of the file system has advanced", func() bool { return now().Sub(start) > 30*time.Millisecond })
}

// A push that changes nothing needs neither the digests of the folder nor the records of the
// target.
func TestPushOfNothing(t *testing.T) {
	b := newCachingFixture(t)
	write(t, b.src, someFiles(50))
	if err := os.Symlink("d1/f1.xml", filepath.Join(b.src, "link")); err != nil {
		t.Fatal(err)
	}
	waitForFileClock(t)
	first := b.mustPush()
	records := filepath.Join(b.data, "trees", "server", "records")
	for _, f := range []string{records, b.digests} {
		if err := os.Rename(f, f+".away"); err != nil {
			t.Fatal(err)
		}
	}
	for _, dry := range []bool{true, false} {
		b.opts.DryRun = dry
		if s := b.mustPush(); s.Unchanged != first.Added || s.Added+s.Changed+s.Deleted != 0 || s.Total != first.Total {
			t.Errorf("%+v after %+v", s, first)
		}
	}
	for _, f := range []string{records, b.digests} {
		if _, err := os.Stat(f); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s was used: %v", f, err)
		}
		if err := os.Rename(f+".away", f); err != nil {
			t.Fatal(err)
		}
	}
}

// changedNotice is the message in which a source says that it has changed: the tree, and PushTree.changed.
const changedNotice = "server\x38\x01"

// pausingStream is a stream that calls then after it has carried the notice of a change.
type pausingStream struct {
	io.ReadWriteCloser
	then func()
}

func (p pausingStream) Write(b []byte) (int, error) {
	n, err := p.ReadWriteCloser.Write(b)
	if strings.HasSuffix(string(b), changedNotice) {
		p.then()
	}
	return n, err
}

func TestATargetOpensItsRecordsWhileAChangedSourceIsRead(t *testing.T) {
	b := newCachingFixture(t)
	write(t, b.src, someFiles(20))
	then := time.Now().Add(-time.Hour) // so the target can trust what stat shows, and waits for the source
	for p := range someFiles(20) {
		if err := os.Chtimes(filepath.Join(b.src, p), then, then); err != nil {
			t.Fatal(err)
		}
	}
	b.mustPush()
	write(t, b.src, map[string]string{"new": "1"})
	records, opened := filepath.Join(b.data, "trees", "server", "records"), false
	b.through = func(c io.ReadWriteCloser) io.ReadWriteCloser {
		return pausingStream{c, func() {
			poll.Until(t, "the records are mapped", func() bool {
				maps, _ := os.ReadFile("/proc/self/maps")
				opened = strings.Contains(string(maps), records)
				return opened
			})
		}}
	}
	if s := b.mustPush(); !opened || s.Added != 1 {
		t.Errorf("opened early: %v; %+v", opened, s)
	}
	b.requireEqualTrees()
}

// Every change is found, at both ends, also if a program sets the old times again.
func TestPushAfterPushesOfNothing(t *testing.T) {
	b := newCachingFixture(t)
	b.opts.Delete = target.DeleteYes
	write(t, b.src, someFiles(20))
	b.mustPush()
	rewrite := func(dir string) func() error {
		return func() error {
			path := filepath.Join(dir, "d1/f1.xml")
			st, err := os.Stat(path)
			if err != nil {
				return err
			}
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			b[0] ^= 1
			return errors.Join(os.WriteFile(path, b, 0o644), os.Chtimes(path, st.ModTime(), st.ModTime()))
		}
	}
	for _, c := range []struct {
		what    string
		do      func() error
		changes uint64
	}{
		{"an edit at the source", rewrite(b.src), 1},
		{"an edit at the target", rewrite(b.dst), 1},
		{"another mode at the source", func() error { return os.Chmod(filepath.Join(b.src, "d2/f2.xml"), 0o600) }, 1},
		{"another mode at the target", func() error { return os.Chmod(filepath.Join(b.dst, "d3/f3.xml"), 0o600) }, 1},
		{"another mode of a directory", func() error { return os.Chmod(filepath.Join(b.dst, "d4"), 0o700) }, 1},
		{"a deletion at the source", func() error { return os.Remove(filepath.Join(b.src, "d5/f5.xml")) }, 1},
		{"a deletion at the target", func() error { return os.Remove(filepath.Join(b.dst, "d6/f6.xml")) }, 1},
		{"a new file at the source", func() error { return writeNew(filepath.Join(b.src, "new"), "1") }, 1},
		{"a new directory at the target", func() error { return os.Mkdir(filepath.Join(b.dst, "dir"), 0o755) }, 1},
	} {
		b.mustPush()
		if err := c.do(); err != nil {
			t.Fatal(err)
		}
		if s, err := b.push(); err != nil || s.Added+s.Changed+s.Deleted != c.changes {
			t.Errorf("%s: %+v %v", c.what, s, err)
		}
		b.requireEqualTrees()
	}
}

// A marker that a program has removed is written again, unless the root was emptied, too.
func TestPushOfNothingWithoutMarker(t *testing.T) {
	b := newCachingFixture(t)
	write(t, b.src, someFiles(5))
	b.mustPush()
	b.mustPush()
	if err := os.Remove(filepath.Join(b.dst, ".gatesync", "marker.json")); err != nil {
		t.Fatal(err)
	}
	b.mustPush()
	if _, err := os.Stat(filepath.Join(b.dst, ".gatesync", "marker.json")); err != nil {
		t.Fatal(err)
	}
	all, err := os.ReadDir(b.dst)
	for _, e := range all {
		err = errors.Join(err, os.RemoveAll(filepath.Join(b.dst, e.Name())))
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = b.push()
	if no := (*target.RefusedError)(nil); !errors.As(err, &no) || no.Code != target.CodeRootBare {
		t.Fatal(err)
	}
}
