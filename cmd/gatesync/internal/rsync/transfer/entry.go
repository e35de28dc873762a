package transfer

import (
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/blake3"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// Entry is a file, directory, link or special file. The names of the fields are part of the protocol.
type Entry struct {
	Path      string // from the top of the transfer, which is ""
	Mode      uint32 // with the type, as in stat(2)
	Complete  bool   // the list has everything that the directory contains
	Size      int64
	Sec, Nsec int64
	UID, GID  uint32
	Link      string

	SameAs     string // with -H, an earlier name of the same file
	Attributes sum    // with -A or -X
}

const permissionBits = 0o7777

func (e Entry) kind() uint32 { return e.Mode & unix.S_IFMT }

// IsDir reports whether e is a directory.
func (e Entry) IsDir() bool { return e.kind() == unix.S_IFDIR }

// IsFile reports whether e is a regular file.
func (e Entry) IsFile() bool { return e.kind() == unix.S_IFREG }

// IsLink reports whether e is a symbolic link.
func (e Entry) IsLink() bool { return e.kind() == unix.S_IFLNK }

// SortKey orders entries as rsync lists them, with the files of a directory before its subdirectories.
func (e Entry) SortKey() string {
	dir, file := e.Path, ""
	if !e.IsDir() {
		dir, file = split(e.Path)
	}
	if dir != "" {
		dir = "\x01" + strings.ReplaceAll(dir, "/", "/\x01") + "/"
	}
	return dir + "\x00" + file
}

// split returns the directory and the last name of a path in the transfer.
func split(path string) (dir, name string) {
	i := strings.LastIndexByte(path, '/')
	return path[:max(i, 0)], path[i+1:]
}

func join(dir, name string) string { return string(manifest.Path(dir).Join(name)) }

// isOwn reports whether a name belongs to gatesync. Such entries are neither copied nor deleted.
func isOwn(name string) bool {
	return name == manifest.MarkerDir || strings.HasPrefix(name, manifest.MarkerDir+"-")
}

// isMarkerOrStaging reports whether gatesync has made an entry with one of its names. A run does not mention those.
// dir is empty or ends with a slash. A tree stages in a directory beside it, which is named after the tree.
func isMarkerOrStaging(dir, name string, e Entry) bool {
	if name == manifest.MarkerDir || strings.HasPrefix(name, manifest.CopyPrefix) {
		return true
	}
	_, err := os.Lstat(dir + strings.TrimPrefix(name, manifest.MarkerDir+"-") + "/" + manifest.MarkerDir)
	return e.IsDir() && err == nil
}

// identity tells files apart.
type identity struct{ Dev, Ino uint64 }

// stamp changes whenever the content of a file does.
type stamp struct {
	ID                 identity
	Size, MTime, CTime int64
}

func stampOf(st *unix.Stat_t) stamp {
	return stamp{identity{uint64(st.Dev), st.Ino}, st.Size, st.Mtim.Nano(), st.Ctim.Nano()}
}

// settled reports whether a write after now would change the stamp, although the clock of a file system is coarse.
func (s stamp) settled(now time.Time) bool {
	age := now.Sub(time.Unix(0, s.CTime))
	return age > 2*time.Second || age > 50*time.Millisecond && s.CTime%int64(time.Second) != 0
}

// look describes a name in an open directory.
func look(dir int, name string, follow bool) (e Entry, _ stamp, err error) {
	var st unix.Stat_t
	flags := unix.AT_SYMLINK_NOFOLLOW
	if follow {
		flags = 0
	}
	if err := vfs.RetryEINTR(func() error { return unix.Fstatat(dir, name, &st, flags) }); err != nil {
		return e, stamp{}, err
	}
	e = Entry{Mode: st.Mode, Size: st.Size, UID: st.Uid, GID: st.Gid}
	e.Sec, e.Nsec = st.Mtim.Unix()
	if e.IsLink() {
		target := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(dir, name, target)
		if err != nil {
			return e, stamp{}, err
		}
		e.Link = string(target[:n])
	}
	return e, stampOf(&st), nil
}

// openAt opens a name in an open directory. A new file is private.
func openAt(dir int, name string, flags int, follow bool) (*os.File, error) {
	if !follow {
		flags |= unix.O_NOFOLLOW
	}
	var fd int
	err := vfs.RetryEINTR(func() (err error) {
		fd, err = unix.Openat(dir, name, flags|unix.O_CLOEXEC|unix.O_NOCTTY, 0o600)
		return err
	})
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// regular refuses an opened file unless it is regular. Open it with O_NONBLOCK, because other kinds can block.
func regular(f *os.File, err error) (*os.File, unix.Stat_t, error) {
	var st unix.Stat_t
	if err != nil {
		return nil, st, err
	}
	if err = unix.Fstat(fd(f), &st); err == nil && st.Mode&unix.S_IFMT != unix.S_IFREG {
		err = vfs.ErrNotRegular
	}
	if err != nil {
		release(f)
		return nil, st, err
	}
	return f, st, nil
}

func fd(f *os.File) int { return int(f.Fd()) }

// release closes a file to which nothing was written. It may be nil.
func release(f *os.File) { _ = f.Close() }

// sum is the first half of a BLAKE3 digest, or "" if the content is unknown.
type sum string

const sumSize = 16

func sumOf[T string | []byte](text T) sum {
	digest := blake3.Sum256([]byte(text))
	return sum(digest[:sumSize])
}

// summer computes one sum after the other.
type summer struct {
	*blake3.Hasher
	buffer []byte
}

func newSummer() summer { return summer{blake3.New(), make([]byte, pieceSize)} }

// take returns the sum of what was written, and starts anew.
func (s summer) take() sum {
	defer s.Reset()
	return sum(s.Sum(nil)[:sumSize])
}

// copy copies up to size bytes through the summer's buffer.
func (s summer) copy(to io.Writer, from io.Reader, size int64) error {
	_, err := io.CopyBuffer(to, io.LimitReader(from, size), s.buffer)
	return err
}

// attributes returns a sum of the access lists and extended attributes that the options ask for, or "" if there are none.
func (o Options) attributes(dir, name string, follow bool) sum {
	if !o.ACLs && !o.Xattrs {
		return ""
	}
	path, list, get := dir+name, unix.Llistxattr, unix.Lgetxattr
	if follow {
		list, get = unix.Listxattr, unix.Getxattr
	}
	if n, _ := list(path, nil); n <= 0 { // or the file system has none
		return ""
	}
	buffer := make([]byte, 64<<10) // the kernel's limit
	n, _ := list(path, buffer)
	var all []string
	for name := range strings.SplitSeq(string(buffer[:max(n-1, 0)]), "\x00") {
		isACL := strings.HasPrefix(name, "system.posix_acl_")
		isXattr := strings.HasPrefix(name, "user.") || os.Geteuid() == 0 && !strings.HasPrefix(name, "system.")
		if isACL && o.ACLs || isXattr && o.Xattrs && name != vfs.LabelAttribute {
			n, _ := get(path, name, buffer)
			all = append(all, name+"="+string(buffer[:max(n, 0)]))
		}
	}

	slices.Sort(all)
	if len(all) == 0 {
		return ""
	}
	return sumOf(strings.Join(all, "\x00"))
}
