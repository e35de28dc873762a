package blob

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// cloningReader is a reader of content on a file system that can share blocks, or fails with err.
type cloningReader struct {
	io.Reader
	content, more []byte // the file grows by more before it is cloned
	err           error
	cloned        bool
}

func (s *cloningReader) Clone(to *os.File) error {
	if s.err != nil {
		return s.err
	}
	s.cloned = true
	_, err := to.WriteAt(append(s.content[:len(s.content):len(s.content)], s.more...), 0)
	s.Reader = io.LimitReader(to, int64(len(s.content)))
	return err
}

// A large file whose blocks can be shared is digested, and not written.
func TestPutSharesBlocks(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789abcdef"), 64<<10)
	ref := manifest.BlobRef{Digest: manifest.DigestOf(content), Size: int64(len(content))}
	for name, c := range map[string]struct {
		more   []byte
		err    error
		writes bool
		fails  bool
	}{
		"shared":              {},
		"grown before that":   {more: []byte("more")},
		"not possible here":   {err: errors.ErrUnsupported, writes: true},
		"the disk is damaged": {err: errors.New("input/output error"), fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openAt(t, dir, Options{})
			var written int
			write := s.disk.write
			s.disk.write = func(f *os.File, b []byte, off int64) (int, error) {
				written += len(b)
				return write(f, b, off)
			}
			r := &cloningReader{Reader: bytes.NewReader(content), content: content, more: c.more, err: c.err}
			got, err := s.Put(r)
			if c.fails {
				if !errors.Is(err, c.err) || s.Has(ref.Digest) {
					t.Fatalf("%v", err)
				}
				return
			}
			if err != nil || got != ref || (written > 0) != c.writes {
				t.Fatalf("%+v, %v, %d bytes written", got, err, written)
			}
			if err := errors.Join(s.Flush(), s.Close()); err != nil {
				t.Fatal(err)
			}
			again, err := openAt(t, dir, Options{}).Open(ref.Digest)
			if err != nil {
				t.Fatal(err)
			}
			defer again.Close()
			if b, err := io.ReadAll(again); err != nil || !bytes.Equal(b, content) || again.File() == nil {
				t.Errorf("%d bytes, %v", len(b), err)
			}
		})
	}
}
