package target_test

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strings"
	"testing"
)

// version returns count files of 4 KB that do not compress, each with a line that names the version.
func version(count, n int) map[string]string {
	files := map[string]string{}
	for i := range count {
		files[fmt.Sprintf("api/file%03d.xml", i)] = noise(uint64(i), 4000) + fmt.Sprintln("version", n)
	}
	return files
}

// A target that still has the tree of an earlier push does not list it.
func TestPushToAKnownTree(t *testing.T) {
	const files, list = 300, 8 * 300
	first, second := newCachingFixture(t), newFixture(t)
	second.src, second.digests = first.src, first.digests
	write(t, first.src, version(files, 0))
	first.mustPush()
	second.mustPush()
	for i, c := range []struct {
		name   string
		before func() error
		lists  bool
	}{
		{"as it was left", func() error { return nil }, false},
		{"a file is lost there", func() error { return os.Remove(first.dst + "/api/file007.xml") }, true},
		{"as it was left again", func() error { return nil }, false},
		{"the sums are damaged", func() error { return os.Truncate(first.digests+".sums", 500) }, true},
	} {
		if err := c.before(); err != nil {
			t.Fatal(err)
		}
		write(t, first.src, version(1, i+1))
		write(t, first.src, map[string]string{fmt.Sprintf("api/file%03d.xml", 100+i): ""})
		if s := first.mustPush(); s.Received > list == !c.lists || s.Changed != 1 || s.Deleted != 1 {
			t.Errorf("%s: %+v", c.name, s)
		}
		if s := second.mustPush(); !c.lists && s.Received > list/4 {
			t.Errorf("%s: the second target has sent %d bytes", c.name, s.Received)
		}
	}
}

// A failure may come from the sums, so the next push does without them.
func TestPushAfterAFailureListsTheTree(t *testing.T) {
	b := newCachingFixture(t)
	write(t, b.src, version(300, 0))
	b.mustPush()
	write(t, b.src, map[string]string{"new": noise(1000, 100_000)})
	b.through = func(c io.ReadWriteCloser) io.ReadWriteCloser { return contentFailingStream{c} }
	if _, err := b.push(); err == nil {
		t.Fatal("the push was not cut")
	}
	b.through = nil
	if s := b.mustPush(); s.Received < 8*300 {
		t.Errorf("the target has sent %d bytes", s.Received)
	}
}

// contentFailingStream is a stream that fails when content comes.
type contentFailingStream struct{ io.ReadWriteCloser }

func (s contentFailingStream) Write(b []byte) (int, error) {
	if len(b) > 10_000 {
		return 0, io.ErrShortWrite
	}
	return s.ReadWriteCloser.Write(b)
}

func TestPushOfManyEdits(t *testing.T) {
	const files = 100
	b := newCachingFixture(t)
	write(t, b.src, version(files, 0))
	b.mustPush()
	write(t, b.src, version(files, 1))
	if s := b.mustPush(); s.Files != files || s.Sent > files*600 || s.Received > files*50 {
		t.Errorf("%+v", s)
	}
}

// Short sums can take a new chunk for an old one. The file arrives all the same, and counts once.
func TestPushOfEditsWithEqualSums(t *testing.T) {
	var old, edited string
	for seen, i := map[uint32]string{}, uint64(0); old == ""; i++ {
		edited = noise(i, 8) + strings.Repeat("x", 600) // one chunk
		sum := crc32.Checksum([]byte(edited), crc32.MakeTable(crc32.Castagnoli)) >> 8
		old, seen[sum] = seen[sum], edited
	}
	b := newCachingFixture(t)
	write(t, b.src, version(40, 0))
	write(t, b.src, map[string]string{"api/file020.xml": old})
	b.mustPush()
	write(t, b.src, version(40, 1))
	write(t, b.src, map[string]string{"api/file020.xml": edited})
	if s := b.mustPush(); s.Files != 40 || s.Changed != 40 {
		t.Errorf("%+v", s)
	}
}
