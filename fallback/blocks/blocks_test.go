package blocks

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/fallback/delta"
)

func noise(seed uint64, n int) []byte {
	b := make([]byte, n+8)
	rnd := rand.New(rand.NewPCG(seed, 1))
	for i := 0; i < n; i += 8 {
		binary.LittleEndian.PutUint64(b[i:], rnd.Uint64())
	}
	return b[:n]
}

// archive returns a zip without its directory. The entries have the given seeds.
func archive(date uint16, seeds ...uint64) (b []byte) {
	for _, seed := range seeds {
		content := noise(seed, 1000+int(seed%7)*3000)
		head := make([]byte, 30)
		copy(head, "PK\x03\x04")
		binary.LittleEndian.PutUint16(head[12:], date)
		name := fmt.Sprintf("entry-%d", seed)
		binary.LittleEndian.PutUint16(head[26:], uint16(len(name)))
		b = append(append(append(b, head...), name...), content...)
	}
	return b
}

func list(t testing.TB, b []byte) *List {
	t.Helper()
	l, copies, found, err := Scan(bytes.NewReader(b), int64(len(b)), nil, func([]byte) {})
	if err != nil || found || copies != nil {
		t.Fatal(err, found, copies)
	}
	if l, err = Parse(l.Encode()); err != nil {
		t.Fatal(err)
	}
	return l
}

// countNewBytes returns how many bytes of the new version are not in the old one. It checks the copies
// with the delta that they make.
func countNewBytes(t testing.TB, old, next []byte) int {
	t.Helper()
	var seen bytes.Buffer
	_, copies, found, err := Scan(bytes.NewReader(next), int64(len(next)), list(t, old), func(b []byte) { seen.Write(b) })
	if err != nil || !found {
		t.Fatal(err, found)
	}
	if !bytes.Equal(seen.Bytes(), next) {
		t.Fatal("the content was passed on with changes")
	}
	n := len(next)
	for _, c := range copies {
		n -= int(c.Length)
	}
	codec := delta.NewCodec()
	var packed bytes.Buffer
	if err := codec.PackTo(&packed, Delta(bytes.NewReader(next), int64(len(next)), copies)); err != nil {
		t.Fatal(err)
	}
	r, err := codec.PatchOver(bytes.NewReader(old), int64(len(old)), &packed, int64(len(next)))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, next) {
		t.Fatalf("%d bytes instead of %d: %v", len(got), len(next), err)
	}
	return n
}

func TestScan(t *testing.T) {
	old := noise(1, 5<<20+123)
	edit := func(fn func(b []byte) []byte) []byte { return fn(slices.Clone(old)) }
	seeds := make([]uint64, 400)
	for i := range seeds {
		seeds[i] = uint64(i)
	}
	edited := slices.Clone(seeds)
	edited[100], edited[300] = 1001, 1003
	for _, c := range []struct {
		what      string
		old, next []byte
		most      int
	}{
		{"nothing", old, old, 0},
		{"bytes replaced", old, edit(func(b []byte) []byte { copy(b[2<<20:], "new"); return b }), 1 << 10},
		{"many bytes replaced", old, edit(func(b []byte) []byte { copy(b[2<<20:], noise(2, 50_000)); return b }), 52 << 10},
		{"bytes inserted", old, edit(func(b []byte) []byte { return slices.Insert(b, 3<<20, noise(3, 1000)...) }), 3 << 10},
		{"bytes removed", old, edit(func(b []byte) []byte { return slices.Delete(b, 1<<20+1, 1<<20+70_000) }), 2 << 10},
		{"parts swapped", old, edit(func(b []byte) []byte { return slices.Concat(b[3<<20+5:], b[:3<<20+5]) }), 4 << 10},
		{"shorter", old, old[:1<<20+7], 1 << 10},
		{"longer", old, slices.Concat(old, noise(4, 100)), 100},
		{"all zeros", make([]byte, 3<<20), make([]byte, 4<<20+1), 1},
		{"another entry in an archive", archive(1, seeds...), archive(1, edited...), 40_000},
		{"new times in an archive", archive(1, seeds...), archive(2, seeds...), 400 * 45},
	} {
		if n := countNewBytes(t, c.old, c.next); n > c.most {
			t.Errorf("%s: %d new bytes, want at most %d", c.what, n, c.most)
		}
	}
}

func TestScanGivesUp(t *testing.T) {
	old := list(t, noise(1, 1<<20))
	next := io.LimitReader(endlessReader{}, maxUnmatchedBytes*2)
	if _, copies, found, err := Scan(next, maxUnmatchedBytes*2, old, func([]byte) {}); err != nil || found || copies != nil {
		t.Fatal(err, found, len(copies))
	}
	if _, _, _, err := Scan(bytes.NewReader(nil), 1, old, func([]byte) {}); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Fatal(err)
	}
}

type endlessReader struct{}

func (endlessReader) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(i>>8 ^ i)
	}
	return len(b), nil
}

func TestRoller(t *testing.T) {
	b := noise(5, 5000)
	r := newRoller(minSize)
	crc := crc32.Checksum(b[:minSize], castagnoli)
	for at := 1; at+minSize <= len(b); at++ {
		crc = r.next(crc, b[at-1], b[at+minSize-1])
		if want := crc32.Checksum(b[at:at+minSize], castagnoli); crc != want {
			t.Fatalf("at %d: %x, want %x", at, crc, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(list(f, noise(1, 10_000)).Encode())
	f.Add([]byte{0, 0, 4, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		l, err := Parse(b)
		if err != nil {
			return
		}
		if !bytes.Equal(l.Encode(), b) {
			t.Fatal("another list")
		}
		next := noise(2, 20_000)
		if _, _, _, err := Scan(bytes.NewReader(next), int64(len(next)), l, func([]byte) {}); err != nil {
			t.Fatal(err)
		}
	})
}

func BenchmarkScan(b *testing.B) {
	old := noise(1, 64<<20)
	seeds := make([]uint64, 6000)
	for i := range seeds {
		seeds[i] = uint64(i)
	}
	zip := archive(1, seeds...)
	for _, c := range []struct {
		what      string
		old, next []byte
	}{{"same", old, old}, {"zip", zip, zip}, {"different", old, noise(2, 64<<20)}} {
		l := list(b, c.old)
		b.Run(c.what, func(b *testing.B) {
			b.SetBytes(int64(len(c.next)))
			for b.Loop() {
				if _, _, _, err := Scan(bytes.NewReader(c.next), int64(len(c.next)), l, func([]byte) {}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
