package target

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/manifest"
)

// writeCache replaces a cache file. It does not flush the file, because readers detect damage.
func writeCache(file string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return atomicfile.Put(file, content, func(*os.File) error { return nil })
}

// writeSummed is writeCache for a file that has a head, the digest of its body, and the body.
func writeSummed(file, head string, body []byte) error {
	sum := manifest.DigestOf(body)
	return writeCache(file, slices.Concat([]byte(head), sum[:], body))
}

// readSummed returns the body of such a file, unless it is missing or damaged.
func readSummed(file, head string) (body []byte, ok bool) {
	b, err := os.ReadFile(file)
	if b, ok = bytes.CutPrefix(b, []byte(head)); err != nil || !ok || len(b) < manifest.DigestSize {
		return nil, false
	}
	body = b[manifest.DigestSize:]
	return body, manifest.Digest(b) == manifest.DigestOf(body)
}
