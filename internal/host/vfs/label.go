package vfs

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

const (
	// LabelAttribute is the extended attribute of a root that holds its label.
	LabelAttribute = "user.gatesync"
	// noteAttribute begins the names of the extended attributes that hold notes.
	noteAttribute = LabelAttribute + "."
	maxAttribute  = 4 << 10
)

// Labeler holds the operations for a local root without a .gatesync directory. Such a root has its
// marker in an extended attribute, the label. Other machines cannot rely on seeing that, so only
// local file systems have labels.
type Labeler interface {
	// Identity describes the root's directory.
	Identity() (RootIdentity, error)
	// ReadLabel returns the label. fs.ErrNotExist if there is none, or if a program has copied it
	// from another directory.
	ReadLabel() (Label, error)
	// WriteLabel replaces the label in one atomic step and flushes it. It fails if the root cannot
	// have one.
	WriteLabel(Label) error
	// RemoveMarker removes the marker and the notes in .gatesync. It also removes that directory,
	// unless files are staged in it.
	RemoveMarker() error
}

// Label is the marker of a root without a .gatesync directory.
type Label struct {
	Marker json.RawMessage `json:"marker"`
	// Records is the path of the file that describes the root to the label's writer.
	Records string `json:"records"`
}

// Abandoned reports whether the records of the label's writer were deleted. A label is hard to see
// and to remove, so it claims a directory only as long as they exist.
func (l Label) Abandoned() bool {
	_, err := os.Lstat(l.Records)
	return errors.Is(err, fs.ErrNotExist)
}

// storedLabel is the value of LabelAttribute.
type storedLabel struct {
	Label
	Dir DirIdentity `json:"dir"` // in which it was written
}

// MarkerOf returns the marker of the directory at path, from its file or from a label that is not
// abandoned. It changes nothing. fs.ErrNotExist if there is none.
func MarkerOf(path string) ([]byte, error) {
	content, err := os.ReadFile(filepath.Join(path, manifest.MarkerDir, markerName))
	if !errors.Is(err, fs.ErrNotExist) {
		return content, err
	}
	d, err := openDir(path)
	if err != nil {
		return nil, err
	}
	defer d.close() //nolint:errcheck // a directory has no unwritten data
	label, err := readLabel(d, nil)
	if err == nil && label.Abandoned() {
		return nil, fs.ErrNotExist
	}
	return label.Marker, err
}

// ReadLabel implements Labeler.
func (r *Root) ReadLabel() (Label, error) {
	if !r.mount.Local() {
		return Label{}, fs.ErrNotExist
	}
	return readLabel(r.root, r.label)
}

func readLabel(d dir, last *lastLabel) (Label, error) {
	var stored storedLabel
	err := d.do(func(fd int) error {
		value, err := getAttribute(fd, LabelAttribute)
		if err != nil {
			return err
		}
		here, err := identityOf(fd)
		if err == nil && (last.decode(value, &stored) != nil || here.isCopyOf(stored.Dir)) {
			return fs.ErrNotExist
		}
		return err
	})
	return stored.Label, pathError("read the label", "", err)
}

// lastLabel spares the decoding of a label that has not changed, because each edit reads it several times.
type lastLabel struct {
	mu      sync.Mutex
	value   []byte
	decoded storedLabel
}

// decode is json.Unmarshal. l may be nil.
func (l *lastLabel) decode(value []byte, into *storedLabel) error {
	if l == nil {
		return json.Unmarshal(value, into)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.value == nil || !bytes.Equal(l.value, value) {
		var decoded storedLabel
		if err := json.Unmarshal(value, &decoded); err != nil {
			return err
		}
		l.value = value
		l.decoded = decoded
	}

	*into = l.decoded
	into.Marker = slices.Clone(l.decoded.Marker)
	return nil
}

// WriteLabel implements Labeler.
func (r *Root) WriteLabel(l Label) error {
	if !r.mount.Local() {
		return errors.ErrUnsupported
	}
	return pathError("write the label", "", r.root.do(func(fd int) error {
		if r.lock != nil { // the next process finds the label, and locks the root
			if err := flock(fd); err != nil {
				return err
			}
		}
		// On overlayfs, the first change copies a directory to the upper layer. It gets a new birth time there.
		for range 2 {
			here, err := identityOf(fd)
			if err != nil {
				return err
			}
			value, err := json.Marshal(storedLabel{Label: l, Dir: here.DirIdentity})
			if err != nil {
				return err
			}
			if err := unix.Fsetxattr(fd, LabelAttribute, value, 0); err != nil {
				return err
			}
		}
		return fsync(fd)
	}))
}

// RemoveMarker implements Labeler.
func (r *Root) RemoveMarker() error {
	err := r.inMarkerDir("remove", markerName, func(dirfd int) error {
		all, err := names(dirfd)
		if err != nil {
			return err
		}
		for _, name := range all {
			if name != markerName {
				_ = unix.Unlinkat(dirfd, name, 0) // directories stay
			}
		}
		_ = withDir(dirfd, stagingName, func(parts int) error {
			nodes, _ := names(parts)
			for _, node := range nodes {
				if node != r.node || r.stage.inside == nil { // this node's part may be in use
					_ = unix.Unlinkat(parts, node, unix.AT_REMOVEDIR) // only if it is empty
				}
			}
			return unix.Unlinkat(dirfd, stagingName, unix.AT_REMOVEDIR)
		})
		return unix.Unlinkat(dirfd, markerName, 0)
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	r.root.rmdir(manifest.MarkerDir)
	return nil
}

// notesInAttributes reports whether the notes of the root are extended attributes. They are in a
// local root without a marker file, if this process may set them.
func (r *Root) notesInAttributes() bool {
	return r.mount.Local() && r.root.do(func(fd int) error {
		if _, err := lstatat(fd, manifest.MarkerDir+"/"+markerName); err == nil {
			return fs.ErrExist
		}
		_, err := unix.Fgetxattr(fd, LabelAttribute, nil)
		if errors.Is(err, unix.ENODATA) { // a program may have removed the label
			return nil
		}
		return err
	}) == nil
}

// getAttribute returns an extended attribute. fs.ErrNotExist if there is none.
func getAttribute(fd int, name string) ([]byte, error) {
	value := make([]byte, maxAttribute)
	n, err := unix.Fgetxattr(fd, name, value)
	if errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ERANGE) || unsupported(err) {
		return nil, fs.ErrNotExist
	}
	if err != nil {
		return nil, err
	}
	return value[:n], nil
}

// noteAttributes lists the notes in the extended attributes of a directory, in order.
func noteAttributes(fd int) (notes []string, err error) {
	list := make([]byte, 64<<10) // the kernel's limit
	n, err := unix.Flistxattr(fd, list)
	if err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(string(list[:n]), "\x00") {
		if note, ok := strings.CutPrefix(name, noteAttribute); ok {
			notes = append(notes, note)
		}
	}
	slices.Sort(notes)
	return notes, nil
}
