package blob

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/gatesync/gatesync/manifest"
)

func TestABlobIsCopiedWhileItArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, want := openAt(t, t.TempDir(), Options{}), content(1, MinArrival)
		var got bytes.Buffer
		ended := make(chan error, 2)
		go func() {
			a := <-s.Arrivals()
			ended <- errors.Join(a.CopyTo(t.Context(), &got), a.Close())
		}()
		synctest.Wait()
		r, w := io.Pipe()
		go func() { ended <- s.PutKnown(manifest.BlobRef{Digest: manifest.DigestOf(want), Size: MinArrival}, r) }()
		for _, end := range []int{1 << 20, len(want)} {
			_, err := w.Write(want[got.Len():end])
			must(t, err)
			if synctest.Wait(); !bytes.Equal(got.Bytes(), want[:end]) || len(ended) > 0 {
				t.Fatalf("%d of %d bytes are copied, and %d calls have ended before the digest is verified", got.Len(), end, len(ended))
			}
		}
		must(t, errors.Join(w.Close(), <-ended, <-ended))
	})
}
