package share

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// A share holds the marker and a directory for each cluster. In that are a directory
// with parcels and one with a file for each node that sees the share.
const (
	// Marker is the file that makes a directory a share of gatesync. An operator may
	// create it, empty, to say that this directory is meant.
	Marker       = "gatesync-share.json"
	markerFormat = 1
	blobsDir     = "blobs"
	nodesDir     = "nodes"
)

type marker struct {
	Format int `json:"format"`
}

// NotShareError reports that the directory cannot be used as a share.
type NotShareError struct{ Path, Why string }

func (e *NotShareError) Error() string { return fmt.Sprintf("share %s: %s", e.Path, e.Why) }

// Prepare makes sure that a directory can be used as a share. In an empty directory on
// a mount it creates the marker. For checkApart see Config.
func Prepare(path string, apart func(real string) error) error {
	g := vfs.NewGate(path)
	top, err := openRoot(g, path, apart)
	if err != nil {
		return err
	}
	return g.Close("close", top.Close)
}

// openRoot opens the directory and then checks, through that descriptor, that it is a
// share.
func openRoot(g *vfs.Gate, path string, apart func(real string) error) (*os.Root, error) {
	if err := g.Resolve(); err != nil {
		return nil, missingError(path, err)
	}
	if err := apart(g.Real()); err != nil { // before anything is written there
		return nil, err
	}
	mount, err := g.Mount()
	if err != nil {
		return nil, err
	}
	return vfs.Pass(g, "open", func() (*os.Root, error) {
		top, err := os.OpenRoot(path)
		if err != nil {
			return nil, missingError(path, err)
		}
		if err := checkMarker(top, path, mount); err != nil {
			_ = top.Close()
			return nil, err
		}
		return top, nil
	}, func(top *os.Root) { _ = top.Close() })
}

func missingError(path string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return &NotShareError{path, "the directory does not exist; mount the share, or create the directory on the mount"}
	}
	return err
}

// checkMarker reads the marker. If there is none, it creates one, but only in an empty
// directory that certainly is on a mount. Where nothing is mounted, the same path leads
// to an empty directory on the machine's own disk.
func checkMarker(top *os.Root, path string, mount vfs.Mount) error {
	text, err := readSmall(top, Marker)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := emptyOnMount(top, path, mount); err != nil {
			return err
		}
	case err != nil:
		return err
	case len(strings.TrimSpace(string(text))) > 0:
		var m marker
		if err := json.Unmarshal(text, &m); err != nil || m.Format < 1 {
			return &NotShareError{path, Marker + " is damaged; remove everything in the directory, and gatesync sets it up again"}
		}
		if m.Format > markerFormat {
			return &NotShareError{path, fmt.Sprintf("it has format %d, and this program knows formats up to %d; upgrade gatesync on this node", m.Format, markerFormat)}
		}
		return nil
	}
	text, _ = json.Marshal(marker{Format: markerFormat}) // a number cannot fail
	return writeSmall(top, Marker, append(text, '\n'), 0o644)
}

func emptyOnMount(top *os.Root, path string, mount vfs.Mount) error {
	dir, err := top.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return err
	}
	meant := fmt.Sprintf("; to use this directory anyway, run: touch %s/%s", path, Marker)
	// Only a mount of its own, or a network file system, is certainly not the machine's
	// disk.
	if mount.Local() && mount.Point == "/" || mount.Local() && mount.Point != path {
		return &NotShareError{path, "nothing is mounted there (the directory is on " + mount.Point + ", " + mount.Type + "); mount the share" + meant}
	}
	if dev := unix.Mkdev(mount.Major, mount.Minor); dev != st.Dev && mount.Type != "btrfs" {
		return &NotShareError{path, "another file system was mounted there just now; gatesync checks it again"}
	}
	names, err := dir.Readdirnames(16)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	for _, n := range names {
		if n != "lost+found" && n != ".snapshot" && !strings.HasPrefix(n, ".nfs") && !strings.HasPrefix(n, Marker) {
			return &NotShareError{path, fmt.Sprintf("it is not empty (%s) and has no %s; name an empty directory on the mount", n, Marker) + meant}
		}
	}
	return nil
}

// open opens the share, registers this node there, and starts to look for the others.
func (s *Share) open() error {
	top, err := openRoot(s.gate, s.path, s.checkApart)
	if err != nil {
		return err
	}
	nonce := rand.Text()
	dir, err := vfs.Pass(s.gate, "register", func() (*os.Root, error) { return s.register(top, nonce) }, func(dir *os.Root) { _ = errors.Join(dir.Close(), top.Close()) })
	if err != nil {
		if !errors.Is(err, vfs.ErrHung) {
			_ = s.gate.Close("close", top.Close)
		}
		return err
	}
	s.mu.Lock()
	s.top, s.dir, s.nonce = top, dir, nonce
	s.unusable, s.lastLogged, s.since = "", "", time.Now()
	clear(s.seenNonces) // they may come from another directory
	clear(s.readFailures)
	s.mu.Unlock()
	s.logger.Info("the share can be used", "path", s.path)
	return nil
}

// register creates the directories of this cluster and writes the nonce of this node.
// It runs on a goroutine that may outlive its caller when the mount hangs, so it must
// not touch fields of s that change.
func (s *Share) register(top *os.Root, nonce string) (dir *os.Root, err error) {
	for _, name := range []string{s.cluster, s.cluster + "/" + blobsDir, s.cluster + "/" + nodesDir} {
		if err := top.Mkdir(name, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	if dir, err = top.OpenRoot(s.cluster); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = dir.Close()
		}
	}()
	old, err := fs.ReadDir(dir.FS(), nodesDir)
	if err != nil {
		return nil, err
	}
	for _, e := range old {
		if strings.HasPrefix(e.Name(), string(s.self)+".") { // of an earlier run
			_ = dir.Remove(nodesDir + "/" + e.Name())
		}
	}
	return dir, writeSmall(dir, nodesDir+"/"+nonceFile(s.self, nonce), []byte(s.self), 0o600)
}

func nonceFile(id cluster.NodeID, nonce string) string { return string(id) + "." + nonce }

// readSmall reads a small file.
func readSmall(dir *os.Root, name string) ([]byte, error) {
	f, _, err := openRegular(dir, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, 64<<10))
}

// openRegular opens a regular file, and fails for links, FIFOs and anything else that
// may have taken its place.
func openRegular(dir *os.Root, name string) (_ *os.File, size int64, _ error) {
	f, err := dir.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, 0, err
	}
	fi, err := f.Stat()
	if err == nil && !fi.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", name)
	}
	if err != nil {
		_ = f.Close()
		return nil, 0, err
	}
	return f, fi.Size(), nil
}

// writeSmall writes a temporary file, flushes it, and renames it to name.
func writeSmall(dir *os.Root, name string, content []byte, mode os.FileMode) (err error) {
	part := name + "." + rand.Text() + partSuffix
	f, err := dir.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = dir.Rename(part, name)
	}
	if err != nil {
		_ = dir.Remove(part)
	}
	return err
}
