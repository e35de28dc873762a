package vhost

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// eventDelay is how late a daemon learns of an Edit.
const eventDelay = time.Millisecond

// Edit calls fn, which changes files. They get the present time as their ctime, and their events arrive at once.
// fn must not open a file of a tree for writing, because it could wait for a lease; WriteFile does that.
func (m *Machine) Edit(fn func() error) error {
	m.w.clock.align()
	time.AfterFunc(eventDelay, m.w.deliverEvents)
	return fn()
}

// WriteFile writes a file in place, and makes its directories.
func (m *Machine) WriteFile(path string, content []byte) error {
	for {
		if err := m.Edit(func() error { return writeFile(path, content, time.Now()) }); !errors.Is(err, syscall.EWOULDBLOCK) {
			return err
		}
		m.signalAll(syscall.SIGIO) // a daemon has a lease
		time.Sleep(eventDelay)
	}
}

func writeFile(path string, content []byte, mtime time.Time) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|syscall.O_NONBLOCK, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	stamp := unix.NsecToTimeval(mtime.UnixNano())
	return errors.Join(err, unix.Futimes(int(f.Fd()), []unix.Timeval{stamp, stamp}), f.Close())
}

// Image is a copy of a directory, by absolute paths.
type Image map[string]imageEntry

type imageEntry struct {
	mode    fs.FileMode
	mtime   time.Time
	content []byte // or the target of a link
	xattrs  map[string][]byte
}

// ReadImage copies a directory. Nothing may write there meanwhile, which holds after synctest.Wait.
func ReadImage(dir string) (Image, error) {
	image := Image{}
	return image, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		e := imageEntry{mode: info.Mode(), mtime: info.ModTime(), xattrs: xattrsOf(path)}
		switch info.Mode().Type() {
		case 0:
			e.content, err = os.ReadFile(path)
		case fs.ModeSymlink:
			var target string
			target, err = os.Readlink(path)
			e.content = []byte(target)
		}
		image[path] = e
		return err
	})
}

// xattrsOf returns the attributes that a user can set. A file system without them has none.
func xattrsOf(path string) map[string][]byte {
	all, buf := map[string][]byte{}, make([]byte, 4096)
	n, _ := unix.Llistxattr(path, buf)
	for name := range strings.SplitSeq(string(buf[:max(n, 0)]), "\x00") {
		if n, err := unix.Lgetxattr(path, name, buf); err == nil && strings.HasPrefix(name, "user.") {
			all[name] = bytes.Clone(buf[:n])
		}
	}
	return all
}

// Restore puts one directory of the image back. What has not changed keeps its inode, as on a restored disk.
func (image Image) Restore(dir string) error {
	present, err := ReadImage(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for path, is := range present {
		was, kept := image[path]
		if kept && is.mode == was.mode && (is.mode.IsDir() || is.mtime.Equal(was.mtime) && bytes.Equal(is.content, was.content)) {
			continue
		}
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	for _, path := range slices.Sorted(maps.Keys(image)) {
		if path != dir && !strings.HasPrefix(path, dir+"/") {
			continue
		}
		if err := image[path].restore(path); err != nil {
			return err
		}
	}
	return image.restoreDirTimes(dir)
}

// restoreDirTimes gives a directory and those below it their times again, as `rsync -a` does.
func (image Image) restoreDirTimes(dir string) error {
	for _, path := range slices.Sorted(maps.Keys(image)) {
		was := image[path]
		if !was.mode.IsDir() || path != dir && !strings.HasPrefix(path, dir+"/") {
			continue
		}

		is, err := os.Stat(path)
		if err == nil && !is.ModTime().Equal(was.mtime) {
			err = os.Chtimes(path, was.mtime, was.mtime)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (e imageEntry) restore(path string) (err error) {
	switch _, missing := os.Lstat(path); {
	case missing == nil:
	case e.mode.IsDir():
		err = errors.Join(os.Mkdir(path, 0o700), os.Chmod(path, e.mode))
	case e.mode.IsRegular():
		err = errors.Join(os.WriteFile(path, e.content, 0o600), os.Chmod(path, e.mode), os.Chtimes(path, e.mtime, e.mtime))
	default:
		return os.Symlink(string(e.content), path)
	}
	present := xattrsOf(path)
	if maps.EqualFunc(present, e.xattrs, bytes.Equal) {
		return err
	}
	for name := range present {
		err = errors.Join(err, unix.Lremovexattr(path, name))
	}
	for name, value := range e.xattrs {
		err = errors.Join(err, unix.Lsetxattr(path, name, value, 0))
	}
	return err
}

// WriteOver writes all files at and below a path again, as tar does. Unless now is zero, they get that time, as with cp.
func (image Image) WriteOver(top string, now time.Time) error {
	for _, path := range slices.Sorted(maps.Keys(image)) {
		if path != top && !strings.HasPrefix(path, top+"/") {
			continue
		}

		entry := image[path]
		entry.mtime = cmp.Or(now, entry.mtime)
		if entry.mode.IsRegular() {
			if err := replaceFile(path, entry); err != nil {
				return err
			}
		} else if err := entry.restore(path); err != nil {
			return err
		}
	}
	return nil
}

// replaceFile keeps the old file open meanwhile, so that the new one cannot get its inode.
func replaceFile(path string, with imageEntry) error {
	if old, err := os.Open(path); err == nil {
		defer old.Close()
	}
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	return with.restore(path)
}
