package fallback

import (
	"io"

	"github.com/gatesync/gatesync/manifest"
)

// StoreOf makes a Store of a blob store whose Open returns a type of its own, such as
// *blob.Store.
func StoreOf[R Reader](s typedStore[R]) Store {
	return storeAdapter[R]{s}
}

type typedStore[R Reader] interface {
	Has(manifest.Digest) bool
	Size(manifest.Digest) (int64, bool)
	Open(manifest.Digest) (R, error)
	PutKnown(ref manifest.BlobRef, r io.Reader) error
	Begun(manifest.Digest) int64
	PutRest(ref manifest.BlobRef, begun int64, r io.Reader) error
	Flush() error
	ID() string
}

type storeAdapter[R Reader] struct{ typedStore[R] }

// Open returns the reader as a Reader.
func (s storeAdapter[R]) Open(d manifest.Digest) (Reader, error) {
	r, err := s.typedStore.Open(d)
	if err != nil {
		return nil, err // a nil R in a Reader would not be nil
	}
	return r, nil
}
