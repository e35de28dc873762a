package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/manifest"
)

// A submount is a directory of a file server that is mounted inside a local root. A root with submounts
// has its notes in each of them, because other nodes see nothing else of it. It keeps no descriptor of
// a submount, so an operator can unmount it.

// mountCheckInterval is how often a root without submounts reads the list of mounts at most.
const mountCheckInterval = time.Second

// mountWatch notices that the submounts of a root have changed.
type mountWatch struct {
	replicated func(manifest.Path) bool // see Options.Replicated
	opened     []Mount                  // when the root was opened
	checked    atomic.Pointer[time.Time]
}

// Submounts returns the writable mounts of file servers inside a local directory. The caller has to resolve
// symlinks first. It touches no mount. replicated selects among them, and nil selects all.
func Submounts(dir string, replicated func(manifest.Path) bool) manifest.Subtrees {
	dirs := lists.Map(mountsInside(dir, replicated), func(m Mount) manifest.Path { return m.pathIn(dir) })
	return manifest.SubtreesOf(dirs...)
}

func mountsInside(dir string, replicated func(manifest.Path) bool) []Mount {
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it, no root counts as local
	return slices.DeleteFunc(submountsIn(string(table), dir), func(m Mount) bool { return replicated != nil && !replicated(m.pathIn(dir)) })
}

// submountsIn finds the submounts of a directory in the text of /proc/self/mountinfo.
func submountsIn(mountinfo, dir string) (inside []Mount) {
	for line := range strings.Lines(mountinfo) {
		m, err := ParseMount(line)
		if err != nil || m.Point == "/" {
			continue
		}
		inside = slices.DeleteFunc(inside, func(hidden Mount) bool { return realpath.Within(hidden.Point, m.Point) })
		served := slices.Contains([]string{"nfs", "nfs4", "cifs", "smb3", "ceph", "fuse.glusterfs"}, m.Type)
		if served && m.Point != dir && realpath.Within(m.Point, dir) && strings.HasPrefix(m.Own, "rw") {
			inside = append(inside, Mount{ID: m.ID, Point: m.Point, Source: m.Source})
		}
	}
	if len(inside) == 0 {
		return nil
	}
	if own, err := mountIn(mountinfo, dir); err != nil || !own.Local() {
		return nil
	}
	return inside
}

func (m Mount) pathIn(dir string) manifest.Path {
	return manifest.Path(strings.TrimPrefix(m.Point, dir+"/"))
}

// findSubmounts sets Capabilities.Submounts. It leaves out single files, and directories that this process may not read.
func (r *Root) findSubmounts(replicated func(manifest.Path) bool) {
	if replicated == nil || !r.mount.Local() {
		return
	}
	r.watch = &mountWatch{replicated: replicated, opened: mountsInside(r.real, replicated)}
	var dirs []manifest.Path
	for _, m := range r.watch.opened {
		if err := r.Refresh(m.pathIn(r.real)); !errors.Is(err, ErrNotDir) && !errors.Is(err, fs.ErrPermission) {
			dirs = append(dirs, m.pathIn(r.real))
		}
	}
	r.caps.Submounts = manifest.SubtreesOf(dirs...)
}

// checkSubmounts returns an error if a submount has come or gone, or does not answer.
func (r *Root) checkSubmounts() error {
	w := r.watch
	if w == nil {
		return nil
	}
	if last := w.checked.Load(); len(w.opened) == 0 && last != nil && time.Since(*last) < mountCheckInterval {
		return nil
	}
	if !slices.Equal(w.opened, mountsInside(r.real, w.replicated)) {
		return fmt.Errorf("%s: %w: a file system was mounted or unmounted in it", r.path, ErrRootReplaced)
	}
	w.checked.Store(new(time.Now()))
	for _, p := range r.caps.Submounts.List() {
		if err := r.at("ask the mount", p, func(fd int) error { return unix.Fstatfs(fd, &unix.Statfs_t{}) }); err != nil {
			return err
		}
	}
	return nil
}

// eachSubmount calls fn with each submount, as a root that is good for notes only. It stops at the first error.
func (r *Root) eachSubmount(fn func(*Root) error) error {
	for _, p := range r.caps.Submounts.List() {
		err := r.at("use the notes in", p, func(fd int) error {
			return fn(&Root{root: dir{&descriptor{fd: fd, name: string(p)}}, host: r.host})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readSubmountNote reads a note in the first submount that has it.
func (r *Root) readSubmountNote(name string) (content []byte, err error) {
	err = fs.ErrNotExist
	if failed := r.eachSubmount(func(sub *Root) error {
		if errors.Is(err, fs.ErrNotExist) {
			content, err = sub.ReadNote(name)
		}
		return nil
	}); failed != nil {
		return nil, failed
	}
	return content, err
}

// listSubmountNotes lists the notes that any submount has.
func (r *Root) listSubmountNotes(prefix string) (all []string, err error) {
	err = r.eachSubmount(func(sub *Root) error {
		list, err := sub.ListNotes(prefix)
		all = append(all, list...)
		return err
	})
	slices.Sort(all)
	return slices.Compact(all), err
}
