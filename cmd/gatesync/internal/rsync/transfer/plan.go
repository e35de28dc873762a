package transfer

import (
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// existing is an entry at the destination.
type existing struct {
	Entry
	stamp   stamp
	sum     sum
	unsaved error // why it must stay: it had to be saved, and could not be
}

// item is an entry of the source, with the owner and mode that it gets here.
type item struct {
	*Entry  // in a local copy the sender has it too, and reads only its path and kind
	index   int
	shown   string    // its path at the source
	old     *existing // nil if there is nothing
	parent  *item     // nil at the top
	skipped bool      // the options leave it out, or it has failed
	sum     sum
	change  Change

	umask, group uint32 // for new entries in a directory, once it has its attributes
	staged       string // the path of its complete new content
	stamp        *stamp // of that file
}

// existed reports whether the destination has an entry of the same kind.
func (it *item) existed() bool { return it.old != nil && it.old.kind() == it.kind() }

// dropped reports whether it or a directory above it is skipped.
func (it *item) dropped() bool { return it != nil && (it.skipped || it.parent.dropped()) }

// extra is an entry that only the destination has, and that the options delete.
type extra struct {
	*existing
	blocks   *item // that takes the place of a directory above it, or nil
	named    bool  // an include rule has its path, or that of a missing directory above it
	excluded bool  // only --delete-excluded deletes it
}

// copies reports whether the options ask for this kind of entry.
func (o Options) copies(e Entry) bool {
	switch e.kind() {
	case unix.S_IFLNK:
		return o.Links
	case unix.S_IFIFO, unix.S_IFSOCK:
		return o.Specials
	}
	return e.IsFile() || e.IsDir()
}

// isUnsafe reports whether a link may lead out of the transfer. A ".." after a name may, because the name can be a link.
func isUnsafe(link Entry) bool {
	dir, _ := split(link.Path)
	rest := link.Link
	for strings.HasPrefix(rest, "../") {
		rest = strings.TrimLeft(rest[2:], "/")
	}
	return filepath.IsAbs(link.Link) || strings.Contains(rest+"/", "/../") || !filepath.IsLocal(filepath.Join(dir, link.Link))
}

// spares reports whether the options leave the destination's state of a path as it is.
func (o Options) spares(it *item) bool {
	if it.old == nil {
		return o.Existing && (it.Path != "" || o.DryRun)
	}
	return o.IgnoreExisting && (!it.IsDir() || !it.existed()) || o.Update && it.IsFile() && it.existed() && it.old.Sec > it.Sec
}

// modeOf returns the mode that an item gets in a directory with this umask and mode.
func (o Options) modeOf(it *item, umask, dirMode uint32) uint32 {
	switch {
	case o.Perms || it.IsLink():
		return it.Mode
	case it.existed():
		return it.old.Mode
	case it.IsDir():
		return it.Mode&^(0o7000|umask) | dirMode&unix.S_ISGID
	}
	return it.Mode &^ (0o7000 | umask)
}

// groupIn returns the group that the kernel gives to new entries of a directory. above is that of its parent.
func groupIn(dir *item, above, own uint32) uint32 {
	switch {
	case dir.Mode&unix.S_ISGID == 0:
		return own
	case dir.GID != anyID:
		return dir.GID
	case dir.existed():
		return dir.old.GID
	}
	return above
}

func (o Options) keepsTime(e Entry) bool {
	return o.Times && (!e.IsDir() || !o.OmitDirTimes) && (!e.IsLink() || !o.OmitLinkTimes)
}

// mayBeEqual reports whether only sums can tell if the destination has the content of an item.
func (it *item) mayBeEqual() bool { return it.IsFile() && it.existed() && it.Size == it.old.Size }

func (it *item) isEqual() bool { return it.existed() && it.sum != "" && it.sum == it.old.sum }

// rewrites reports whether an existing file is written again.
func (o Options) rewrites(it *item) bool {
	switch sameTime := it.Sec == it.old.Sec; {
	case it.Size != it.old.Size:
		return true
	case o.Checksum:
		return !it.isEqual()
	case o.SizeOnly:
		return false
	case o.IgnoreTimes:
		return true
	case it.old.sum == "": // it is unreadable
		return !sameTime
	default:
		return !it.isEqual() || o.Times && !sameTime || it.Sec > it.old.Sec
	}
}

// changeOf decides what happens to an item.
func (o Options) changeOf(it *item) (c Change) {
	if !it.existed() {
		return Written | IsNew
	}
	when := func(is bool, part Change) {
		if is {
			c |= part
		}
	}
	when(it.Link != it.old.Link || o.restores && !it.IsDir(), Written|NewContent)
	if it.IsFile() && o.rewrites(it) {
		c |= Written
		when(o.Checksum || it.mayBeEqual() && it.Sec == it.old.Sec && !it.isEqual(), NewContent)
		when(it.Size != it.old.Size, NewSize)
	}
	when(o.keepsTime(*it.Entry) && it.Sec != it.old.Sec, NewTime)
	when(!o.keepsTime(*it.Entry) && c&Written != 0, TimeNow)
	when(!it.IsLink() && it.Mode != it.old.Mode, NewMode)
	when(it.UID != anyID && it.UID != it.old.UID, NewOwner)
	when(it.GID != anyID && it.GID != it.old.GID, NewGroup)
	return c
}

// allAttributes returns the attributes that a new entry gets.
func (o Options) allAttributes(e Entry) Change {
	if o.keepsTime(e) {
		return NewMode | NewOwner | NewGroup | NewTime
	}
	return NewMode | NewOwner | NewGroup
}
