package inline

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// packed returns a changeset that deletes a path and writes the files.
func packed(t testing.TB, path string, files ...[]byte) *pb.Changeset {
	t.Helper()
	changes, store := []manifest.Change{{Path: "gone"}}, map[manifest.BlobRef][]byte{}
	for _, b := range files {
		e := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: int64(len(b)), Digest: manifest.DigestOf(b)}
		changes, store[e.Blob()] = append(changes, manifest.Change{Path: manifest.Path(path), New: e}), b
	}
	content, err := Pack(changes, func(ref manifest.BlobRef) ([]byte, error) { return store[ref], nil })
	if err != nil {
		t.Fatal(err)
	}
	return proto.FromChangeset(manifest.Changeset{Changes: changes, Content: content})
}

func TestSmallContentComesBack(t *testing.T) {
	for _, files := range [][][]byte{{{}}, {[]byte("a"), {}, []byte("bc"), []byte("a")}, {make([]byte, 64<<10)}} {
		if got, err := Unpack(packed(t, "a", files...)); err != nil || !slices.EqualFunc(got, files, bytes.Equal) {
			t.Errorf("%d files of %d came back: %v", len(got), len(files), err)
		}
	}
}

func TestLargeChangesAreNotPacked(t *testing.T) {
	noise := make([]byte, 8<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // never fails
	for name, c := range map[string]*pb.Changeset{
		"no file":        packed(t, "a"),
		"long content":   packed(t, "a", make([]byte, 64<<10), []byte("a")),
		"incompressible": packed(t, "a", noise),
		"long paths":     packed(t, strings.Repeat("p", 4000), make([][]byte, 8)...),
	} {
		if c.GetContent() != nil {
			t.Errorf("%s: packed into %d bytes", name, len(c.GetContent()))
		}
	}
}

func FuzzUnpack(f *testing.F) {
	want := [][]byte{[]byte("<api/>"), []byte("two")}
	for _, seed := range []string{"<api/>two", "<api/>tw0", "<api/>tw", "<api/>two!", ""} {
		f.Add(packed(f, "a", []byte(seed)).GetContent())
	}
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0x0f})
	f.Fuzz(func(t *testing.T, content []byte) {
		c := packed(t, "a", want...)
		c.Content = content
		if got, err := Unpack(c); !errors.Is(err, ErrMismatch) && !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("unpacked %q, %v", got, err)
		}
	})
}
