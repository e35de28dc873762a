package vfs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// statBatchSize is how many entries of a directory are worth a goroutine.
	statBatchSize = 500
	// maxStatWorkers bounds these goroutines, because the gateway needs processors, too.
	maxStatWorkers = 4
)

// ReadDir implements Looker.
func (r *Root) ReadDir(p manifest.Path) ([]Entry, error) {
	return r.list(p, func(fd int, list []Entry) error {
		if len(list) <= statBatchSize {
			return statEach(fd, list)
		}
		var parts errgroup.Group
		parts.SetLimit(min(runtime.GOMAXPROCS(0), maxStatWorkers))
		for part := range slices.Chunk(list, statBatchSize) {
			parts.Go(func() error { return statEach(fd, part) })
		}
		return parts.Wait()
	})
}

// ReadKinds implements Looker.
func (r *Root) ReadKinds(p manifest.Path) ([]Entry, error) { return r.list(p, statUnknown) }

// statUnknown is statEach for the entries without a kind, which some file systems do not list. It
// also looks at the first entry, so that it fails if the directory is closed.
func statUnknown(dirfd int, list []Entry) error {
	for i, e := range list {
		if e.Stat.Kind == 0 || i == 0 {
			if err := statEach(dirfd, list[i:i+1]); err != nil {
				return err
			}
		}
	}
	return nil
}

// list lists a directory of the tree. look completes the entries, and empties those that are gone.
func (r *Root) list(p manifest.Path, look func(fd int, list []Entry) error) (list []Entry, err error) {
	err = r.at("readdir", p, func(fd int) error {
		all, err := dirents(fd)
		if err != nil {
			return err
		}
		list = make([]Entry, 0, len(all))
		for _, d := range all {
			if p != "" || d.name != manifest.MarkerDir {
				list = append(list, Entry{Name: d.name, Stat: Stat{Kind: d.kind}})
			}
		}
		return look(fd, list)
	})
	if err != nil {
		return nil, err
	}
	for i := range list {
		list[i].Stat = list[i].Stat.on(r.host)
	}
	return slices.DeleteFunc(list, func(e Entry) bool { return e.Name == "" }), nil
}

// statEach fills in the attributes of entries, and empties those that are gone.
func statEach(dirfd int, list []Entry) (err error) {
	for i := range list {
		if list[i].Stat, err = lstatat(dirfd, list[i].Name); errors.Is(err, unix.ENOENT) {
			list[i] = Entry{}
		} else if err != nil {
			return err
		}
	}
	return nil
}

// dirent is one entry as the listing of a directory returns it.
type dirent struct {
	name string
	kind Kind // 0: unknown
}

// Where the kernel puts the parts of a dirent, after its inode and position; see getdents64(2).
const direntLength, direntType, direntName = 16, 18, 19

// dirents lists an open directory in the order of names.
func dirents(fd int) (list []dirent, err error) {
	buf := make([]byte, 32<<10)
	for {
		var n int
		if err := RetryEINTR(func() (err error) { n, err = unix.Getdents(fd, buf); return err }); err != nil {
			return nil, err
		}
		if n <= 0 {
			slices.SortFunc(list, func(a, b dirent) int { return strings.Compare(a.name, b.name) })
			return list, nil
		}
		for rest := buf[:n]; len(rest) > 0; rest = rest[binary.NativeEndian.Uint16(rest[direntLength:]):] {
			name := rest[direntName:]
			d := dirent{name: string(name[:bytes.IndexByte(name, 0)])}
			if t := uint32(rest[direntType]); t != unix.DT_UNKNOWN {
				d.kind = kindOf(t << 12) // the bits of the kind in a mode
			}
			if d.name != "." && d.name != ".." {
				list = append(list, d)
			}
		}
	}
}

// names lists the names in an open directory, sorted.
func names(fd int) (list []string, err error) {
	all, err := dirents(fd)
	return lists.Map(all, func(d dirent) string { return d.name }), err
}
