package vfs

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"
)

func TestLongRunsOfZerosBecomeHoles(t *testing.T) {
	r := open(t)
	w, err := r.Create("s", 0o644)
	ok(t, err)
	const size = 8 << 20
	chunk := make([]byte, 256<<10)
	for range size / len(chunk) {
		_, err = w.Write(chunk)
		ok(t, err)
	}
	_, err = w.Write([]byte("end"))
	ok(t, err)
	ok(t, w.Sync())
	ok(t, w.Close())
	ok(t, r.Place("s", "f"))
	var st unix.Stat_t
	ok(t, unix.Stat(filepath.Join(r.path, "f"), &st))
	if st.Size != size+3 || st.Blocks*512 > 1<<20 {
		t.Errorf("%d bytes take %d on the disk", st.Size, st.Blocks*512)
	}
	if got := read(t, r, "f"); got != string(make([]byte, size))+"end" {
		t.Error("other content")
	}
}

// Content is read back as it was written, in pieces of any size, also over the longer content
// of an earlier attempt.
func TestSparseContentComesBack(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	rapid.Check(t, func(rt *rapid.T) {
		ok(t, os.WriteFile(path, bytes.Repeat([]byte("old"), rapid.IntRange(0, 100<<10).Draw(rt, "old")), 0o600))
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		ok(t, err)
		defer f.Close()
		var want []byte
		for range rapid.IntRange(1, 6).Draw(rt, "pieces") {
			piece := make([]byte, rapid.IntRange(0, 200<<10).Draw(rt, "length"))
			for range rapid.IntRange(0, 3).Draw(rt, "marks") {
				if len(piece) > 0 {
					piece[rapid.IntRange(0, len(piece)-1).Draw(rt, "at")] = 'x'
				}
			}
			n, err := WriteSparse(f, piece, int64(len(want)), (*os.File).WriteAt)
			if err != nil || n != len(piece) {
				rt.Fatalf("wrote %d of %d: %v", n, len(piece), err)
			}
			want = append(want, piece...)
		}
		got, err := os.ReadFile(path)
		if err != nil || len(got) < len(want) || !bytes.Equal(got[:len(want)], want) {
			rt.Fatalf("%d bytes came back as %d others (%v)", len(want), len(got), err)
		}
	})
}
