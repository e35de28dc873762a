package history

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/manifest"
)

// Member is a file in an archive that differs between two versions of the archive.
type Member struct {
	Name     string
	Old, New int64 // sizes; -1 where it does not exist
}

type member struct {
	size uint64
	sum  uint32
}

// maxDirectory bounds the memory for an archive: its list of files may have this many bytes, which
// is enough for about 150,000 files.
const maxDirectory = 16 << 20

var errLargeDirectory = errors.New("has too many files")

// limitedReaderAt fails once too many bytes were read in all.
type limitedReaderAt struct {
	r    io.ReaderAt
	left int
}

// ReadAt implements io.ReaderAt, for one goroutine.
func (l *limitedReaderAt) ReadAt(b []byte, off int64) (int, error) {
	if l.left -= len(b); l.left < 0 {
		return 0, errLargeDirectory
	}
	return l.r.ReadAt(b, off)
}

// members lists the files of a zip archive, such as a .war, .car or .jar. It returns nil
// for other content. An error completes the sentence "the archive ...".
func members(s Side) (map[string]member, error) {
	if !s.Entry.HasContent() {
		return nil, nil
	}
	head := make([]byte, 4)
	if n, _ := s.Content.ReadAt(head, 0); n < len(head) || string(head[:2]) != "PK" {
		return nil, nil
	}
	z, err := zip.NewReader(&limitedReaderAt{s.Content, maxDirectory}, s.Entry.Size)
	switch {
	case err == nil || errors.Is(err, zip.ErrInsecurePath):
	case errors.Is(err, errLargeDirectory):
		return nil, errLargeDirectory
	case string(head) == "PK\x03\x04" || string(head) == "PK\x05\x06":
		return nil, fmt.Errorf("is damaged (%w)", err)
	default:
		return nil, nil // it only begins like one
	}
	all := make(map[string]member, len(z.File))
	for _, f := range z.File {
		if !strings.HasSuffix(f.Name, "/") {
			all[f.Name] = member{f.UncompressedSize64, f.CRC32}
		}
	}
	return all, nil
}

func compareMembers(was, is map[string]member) (found []Member) {
	for name, old := range was {
		new, ok := is[name]
		switch {
		case !ok:
			found = append(found, Member{name, int64(old.size), -1})
		case new != old:
			found = append(found, Member{name, int64(old.size), int64(new.size)})
		}
	}
	for name, new := range is {
		if _, ok := was[name]; !ok {
			found = append(found, Member{name, -1, int64(new.size)})
		}
	}
	slices.SortFunc(found, func(a, b Member) int { return manifest.Compare(manifest.Path(a.Name), manifest.Path(b.Name)) })
	return found
}
