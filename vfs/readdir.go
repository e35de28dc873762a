package vfs

import (
	"errors"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

const (
	// statTogether is how many entries of a directory are worth a goroutine.
	statTogether = 500
	// statersMost bounds these goroutines, because the gateway needs processors, too.
	statersMost = 4
)

// ReadDir implements Looker.
func (r *Root) ReadDir(p manifest.Path) (list []Entry, err error) {
	err = r.at("readdir", p, func(fd int) error {
		all, err := names(fd)
		if err != nil {
			return err
		}
		list = make([]Entry, 0, len(all))
		for _, name := range all {
			if p != "" || name != manifest.MarkerDir {
				list = append(list, Entry{Name: name})
			}
		}
		if len(list) <= statTogether {
			return statEach(fd, list)
		}
		var parts errgroup.Group
		parts.SetLimit(min(runtime.GOMAXPROCS(0), statersMost))
		for part := range slices.Chunk(list, statTogether) {
			parts.Go(func() error { return statEach(fd, part) })
		}
		return parts.Wait()
	})
	if err != nil {
		return nil, err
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
