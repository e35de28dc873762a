package gen

import (
	"archive/zip"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/klauspost/compress/flate"
)

// WAR describes a large web application. Two of the same seed differ only in what their other
// fields say, as two builds of one project do.
type WAR struct {
	Seed     uint64
	Entries  int
	Entry    int       // average size of an entry before compression, which halves it
	Build    int       // each build edits another 1 % of the entries, and keeps the edits before
	Modified time.Time // of all entries
}

// Write writes the archive.
func (w WAR) Write(out io.Writer) error {
	z := zip.NewWriter(out)
	z.RegisterCompressor(zip.Deflate, func(out io.Writer) (io.WriteCloser, error) { return flate.NewWriter(out, flate.BestSpeed) })
	for i := range w.Entries {
		rng := random(w.Seed, 3, i)
		content := halfNoise(rng, w.Entry/2+rng.IntN(w.Entry))
		if i%100 < w.Build {
			copy(content[len(content)/2:], fmt.Sprintf("edited %d", i))
		}
		e, err := z.CreateHeader(&zip.FileHeader{
			Name: fmt.Sprintf("WEB-INF/classes/org/example/%s/C%d.class", words[i%len(words)], i), Method: zip.Deflate, Modified: w.Modified,
		})
		if err == nil {
			_, err = e.Write(content)
		}
		if err != nil {
			return err
		}
	}
	return z.Close()
}

// halfNoise returns n bytes that compress to about half.
func halfNoise(rng *rand.Rand, n int) []byte {
	b := make([]byte, 0, n+8)
	for len(b) < n {
		v := rng.Uint64()
		b = append(b, byte(v), byte(v>>8), byte(v>>16))
		b = append(b, words[v>>24%uint64(len(words))]...)
	}
	return b[:n]
}

// Binary writes about size bytes that do not compress. The edited version has 100 scattered
// edits of 4 KB, and 1 MB more after its first third.
func Binary(out io.Writer, seed uint64, size int64, edited bool) error {
	const piece, edits = 4099, 100 // no power of two, so that no block size fits
	pieces := int(size / piece)
	for i := range pieces {
		kind := uint64(4)
		if edited && i%(pieces/edits+1) == pieces/edits/2 {
			kind = 5
		}
		if _, err := out.Write(noise(random(seed, kind, i), piece)); err != nil {
			return err
		}
		if edited && i == pieces/3 {
			if _, err := out.Write(noise(random(seed, 6, 0), 1<<20)); err != nil {
				return err
			}
		}
	}
	return nil
}
