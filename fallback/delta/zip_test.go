package delta_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/fallback/delta"
)

// archive returns a zip with entries of these sizes, all from one time.
func archive(t interface{ Fatal(...any) }, when time.Time, sizes []int) []byte {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for i, size := range sizes {
		w, err := z.CreateHeader(&zip.FileHeader{Name: fmt.Sprintf("WEB-INF/classes/org/example/C%d.class", i), Modified: when})
		if err == nil {
			_, err = w.Write(noise(uint64(size), size))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// deltaBetween returns the delta between two archives, after it has checked its result.
func deltaBetween(t interface{ Fatal(...any) }, c *delta.Codec, old, content []byte) []byte {
	sig, base, err := c.SignArchive(bytes.NewReader(old), int64(len(old)), bytes.NewReader(old))
	if err == nil {
		sig, err = delta.ParseSignature(sig.Append(nil))
	}
	var wire, out bytes.Buffer
	if err == nil {
		err = c.EncodeTo(&wire, sig, bytes.NewReader(content), int64(len(content)))
	}
	d := bytes.Clone(wire.Bytes())
	if err == nil {
		err = c.PatchTo(&out, base, &wire, int64(len(content)))
	}
	if err != nil || !bytes.Equal(out.Bytes(), content) {
		t.Fatal(err, "the result is not the new version")
	}
	return d
}

// An archive whose entries only have new times costs little more than their headers.
func TestArchiveWithNewTimes(t *testing.T) {
	sizes := make([]int, 200)
	for i := range sizes {
		sizes[i] = 10_000 + 300*i
	}
	day := time.Date(2024, 2, 29, 12, 0, 0, 0, time.UTC)
	d := deltaBetween(t, delta.NewCodec(), archive(t, day, sizes), archive(t, day.Add(77*time.Hour), sizes))
	if most := 100 * len(sizes); len(d) > most {
		t.Errorf("the delta has %d bytes, more than %d", len(d), most)
	}
}

func TestDeltaOfAnyArchives(t *testing.T) {
	c := delta.NewCodec()
	rapid.Check(t, func(t *rapid.T) {
		some := rapid.SliceOfN(rapid.IntRange(0, 20_000), 0, 8)
		now := time.Unix(1_700_000_000, 0)
		a, b := archive(t, now, some.Draw(t, "old")), archive(t, now.Add(time.Hour), some.Draw(t, "new"))
		deltaBetween(t, c, a[:rapid.IntRange(0, len(a)).Draw(t, "cut")], b)
	})
}
