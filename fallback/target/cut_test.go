package target_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// cutter ends a stream after a number of bytes in one direction.
type cutter struct {
	io.ReadWriteCloser
	in, out int // bytes that may still pass; -1: all
}

var errCut = errors.New("cut by the test")

func (c *cutter) Read(b []byte) (int, error) {
	if c.in < 0 {
		return c.ReadWriteCloser.Read(b)
	}
	n, err := c.ReadWriteCloser.Read(b[:min(len(b), max(c.in, 1))])
	if c.in -= n; c.in <= 0 {
		c.in = 0
		_ = c.Close()
		return 0, errCut
	}
	return n, err
}

func (c *cutter) Write(b []byte) (int, error) {
	if c.out < 0 {
		return c.ReadWriteCloser.Write(b)
	}
	n, err := c.ReadWriteCloser.Write(b[:min(len(b), c.out)])
	if c.out -= n; err == nil && n < len(b) {
		_ = c.Close()
		err = errCut
	}
	return n, err
}

// Wherever a stream is cut, in either direction, each file is the old one or the new
// one, and the next push completes the tree.
//
//test:medium
func TestPromise_NoTornFile_PushCutAnywhere(t *testing.T) {
	b := newFixture(t)
	version := func(n int) map[string]string {
		files := map[string]string{"big": noise(uint64(n), 1<<20+200_000)}
		for i := range 12 {
			files[fmt.Sprintf("d%d/f%d.xml", i%3, i)] = strings.Repeat(fmt.Sprintf("<log n='%d'/>", i), 100) + fmt.Sprint(n)
		}
		files[fmt.Sprintf("new%d", n)] = "new"
		files[fmt.Sprintf("new%d", n-1)] = ""
		return files
	}
	write(t, b.src, version(0))
	b.opts.Delete = target.DeleteYes
	b.mustPush()
	n := 0
	try := func(in, out int) (whole bool) {
		n++
		old, fresh := read(t, b.dst), version(n)
		write(t, b.src, fresh)
		b.through = func(c io.ReadWriteCloser) io.ReadWriteCloser { return &cutter{c, in, out} }
		_, err := b.push()
		b.through = nil
		for p, text := range read(t, b.dst) {
			if was, ok := old[p]; text != fresh[p] && (!ok || text != was) && !strings.HasSuffix(p, "/") {
				t.Fatalf("cut after %d bytes in, %d out (%v): %s is torn", in, out, err, p)
			}
		}
		if err == nil {
			b.requireEqualTrees()
			return true
		}
		b.mustPush()
		return false
	}
	points := []int{0, 1, 16, 17, 40, 60, 80, 100, 150, 200, 300, 400, 600, 800, 1000, 1500, 2000, 3000, 5000, 10_000, 100_000, 500_000, 1_000_000, 1_200_000}
	for _, at := range points {
		try(-1, at)
		if whole := try(at, -1); whole && at > 20_000 {
			break
		}
	}
	left, err := os.ReadDir(filepath.Join(b.data, "partial"))
	if err != nil || len(left) > 0 {
		t.Errorf("left behind: %v %v", left, err)
	}
}

// The part of a large file that arrived before a cut is not sent again.
func TestPushResumesALargeFile(t *testing.T) {
	b := newFixture(t)
	const size = 4 << 20
	write(t, b.src, map[string]string{"big": noise(1, size)})
	b.through = func(c io.ReadWriteCloser) io.ReadWriteCloser { return &cutter{c, -1, size / 2} }
	if _, err := b.push(); err == nil {
		t.Fatal("it was not cut")
	}
	b.through = func(c io.ReadWriteCloser) io.ReadWriteCloser { return &cutter{c, -1, size / 4} }
	if _, err := b.push(); err == nil {
		t.Fatal("it was not cut again")
	}
	b.through = nil
	if s := b.mustPush(); s.Sent > size/2 { // each cut loses the piece that was on its way
		t.Fatalf("%d bytes were sent for the last quarter", s.Sent)
	}
}

// The files of a new directory that arrived before a cut stay out of the tree, and are not sent again.
func TestPushResumesANewDirectory(t *testing.T) {
	b := newFixture(t)
	const count, size = 100, 40 << 10
	files := map[string]string{"d/equal1": "equal", "d/equal2": "equal"}
	for i := range count {
		files[fmt.Sprintf("d/%d/f%d", i%3, i)] = noise(uint64(i), size)
	}
	write(t, b.src, files)
	b.through = func(c io.ReadWriteCloser) io.ReadWriteCloser { return &cutter{c, -1, count * size * 3 / 4} }
	if _, err := b.push(); err == nil || len(read(t, b.dst)) > 0 {
		t.Fatalf("it was not cut, or has changed the tree: %v", err)
	}
	staged := filepath.Join(b.data, "trees/server/new")
	if vfs.SyncFSReportsErrors() && len(read(t, staged)) < count/2 {
		t.Error("the directory was not filled while its content arrived")
	}
	b.through = nil
	if s := b.mustPush(); s.Sent > count*size/2 {
		t.Errorf("%d bytes were sent for the last quarter", s.Sent)
	}
	if left, err := filepath.Glob(staged + "/*"); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v %v", left, err)
	}
}

// Content that travels in one frame is continued, too: a file, the changes of a file, and a group of small files.
func TestPushResumesWithinAFrame(t *testing.T) {
	const size, cut = 440_000, 150_000
	group := map[string]string{}
	for i := range 44 {
		group[fmt.Sprint("d/", i)] = noise(uint64(i), size/44)
	}

	for name, files := range map[string]map[string]string{
		"new":     {"d/new": noise(1, size)},
		"changed": {"old": noise(99, size) + noise(1, size)},
		"group":   group,
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t)
			write(t, b.src, map[string]string{"old": noise(99, size)})
			b.mustPush()

			write(t, b.src, files)
			b.through = func(c io.ReadWriteCloser) io.ReadWriteCloser { return &cutter{c, -1, cut} }
			for range 2 {
				if _, err := b.push(); err == nil {
					t.Fatal("it was not cut")
				}
			}

			b.through = nil
			if s := b.mustPush(); s.Sent > size/2 {
				t.Errorf("%d bytes were sent for the last third", s.Sent)
			}
		})
	}
}
