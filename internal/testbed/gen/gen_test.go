package gen

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTreeIsDeterministic(t *testing.T) {
	p := Params{Seed: 7, Configs: 50, Archives: 4, Archive: 200 << 10}
	var first []File
	for f := range Tree(p) {
		first = append(first, f)
	}
	i := 0
	for f := range Tree(p) {
		if f.Path != first[i].Path || !bytes.Equal(f.Data, first[i].Data) {
			t.Fatalf("file %d differs from run to run: %s, %s", i, first[i].Path, f.Path)
		}
		i++
	}
	if i != 54 {
		t.Fatalf("%d files, want 54", i)
	}
	other := Config(Params{Seed: 8, Configs: 50}, 0)
	if bytes.Equal(other.Data, first[0].Data) {
		t.Error("another seed gives the same content")
	}
}

func TestTreeHasDistinctPathsAndAskedSizes(t *testing.T) {
	p := Params{Seed: 1, Configs: 2000, MinConfig: 3000, MaxConfig: 6000, Archives: 3, Archive: 1 << 20}
	seen := map[string]bool{}
	for f := range Tree(p) {
		if seen[f.Path] {
			t.Errorf("%s appears twice", f.Path)
		}
		seen[f.Path] = true
		lo, hi := 3000, 6000+1200 // the last block may exceed the maximum
		if strings.HasSuffix(f.Path, "ar") {
			lo, hi = 1<<20, 1<<20+100<<10
		}
		if len(f.Data) < lo-400 || len(f.Data) > hi {
			t.Errorf("%s has %d bytes, want %d to %d", f.Path, len(f.Data), lo, hi)
		}
	}
}

func TestFilesAreWhatTheyLookLike(t *testing.T) {
	for f := range Tree(Params{Seed: 3, Configs: 20, Archives: 2, Archive: 100 << 10}) {
		switch filepath.Ext(f.Path) {
		case ".xml":
			dec := xml.NewDecoder(bytes.NewReader(f.Data))
			for {
				if _, err := dec.Token(); errors.Is(err, io.EOF) {
					break
				} else if err != nil {
					t.Fatalf("%s: %v", f.Path, err)
				}
			}
		case ".car", ".war":
			z, err := zip.NewReader(bytes.NewReader(f.Data), int64(len(f.Data)))
			if err != nil || len(z.File) < 3 {
				t.Fatalf("%s: %v", f.Path, err)
			}
		}
	}
}

func TestEditChangesContentOnly(t *testing.T) {
	f := Config(Params{Configs: 1}, 0)
	e1, e2 := Edit(f, 1), Edit(f, 2)
	if bytes.Equal(e1.Data, f.Data) || bytes.Equal(e1.Data, e2.Data) || e1.Path != f.Path {
		t.Error("an edit must give other bytes at the same path")
	}
}

func TestWriteTo(t *testing.T) {
	dir := t.TempDir()
	n, size, err := WriteTo(dir, Tree(Params{Configs: 12, Archives: 1, Archive: 10 << 10}))
	if err != nil || n != 13 {
		t.Fatalf("%d files, %v", n, err)
	}
	var files int
	var bytes int64
	err = filepath.WalkDir(dir, func(_ string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			info, _ := d.Info()
			files++
			bytes += info.Size()
		}
		return err
	})
	if err != nil || files != n || bytes != size {
		t.Errorf("on disk %d files of %d bytes (%v), said %d of %d", files, bytes, err, n, size)
	}
}

func TestWARDiffersOnlyInWhatIsAsked(t *testing.T) {
	entries := func(w WAR) map[string]uint32 {
		var b bytes.Buffer
		if err := w.Write(&b); err != nil {
			t.Fatal(err)
		}
		if half := w.Entries * w.Entry / 2; b.Len() < half*8/10 || b.Len() > half*14/10 {
			t.Errorf("%d bytes, want about %d", b.Len(), half)
		}
		z, err := zip.NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()))
		if err != nil {
			t.Fatal(err)
		}
		sums := map[string]uint32{}
		for _, f := range z.File {
			sums[f.Name] = f.CRC32
		}
		return sums
	}
	w := WAR{Seed: 1, Entries: 200, Entry: 8 << 10}
	old := entries(w)
	w.Build = 1
	differ := 0
	for name, sum := range entries(w) {
		if old[name] != sum {
			differ++
		}
	}
	if len(old) != 200 || differ != 2 {
		t.Errorf("%d entries, %d differ; want 200 and 2", len(old), differ)
	}
}

func TestBinaryHasScatteredEdits(t *testing.T) {
	var old, edited bytes.Buffer
	if err := errors.Join(Binary(&old, 1, 8<<20, false), Binary(&edited, 1, 8<<20, true)); err != nil {
		t.Fatal(err)
	}
	if edited.Len() != old.Len()+1<<20 {
		t.Fatalf("%d and %d bytes", old.Len(), edited.Len())
	}
	const piece = 4099
	differ, shift := 0, 0
	for i := 0; i+piece <= old.Len(); i += piece {
		if !bytes.Equal(old.Bytes()[i:i+piece], edited.Bytes()[i+shift:i+shift+piece]) {
			differ++
		}
		if i/piece == old.Len()/piece/3 {
			shift = 1 << 20
		}
	}
	if differ < 95 || differ > 100 {
		t.Errorf("%d edits, want 100", differ)
	}
}
