package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/filter"
)

// survey looks at what the destination has in the place of each entry.
func (r *receiver) survey(entries []*Entry) error {
	top, err := r.root.look("")
	if err != nil {
		return fmt.Errorf("%s: %w", r.to.dir, err)
	}
	outside := &item{Entry: &Entry{}, umask: umaskIn(r.root.real, r.host.Umask)}
	if top != nil {
		outside.Entry = &top.Entry
		outside.group = groupIn(outside, top.GID, uint32(os.Getegid()))
	}
	r.items = make([]*item, 0, len(entries))
	for i, e := range entries {
		it := &item{Entry: e, index: i, shown: e.Path}
		dir, _ := split(e.Path)
		it.parent = r.byPath[dir]
		if r.to.rename != "" {
			it.Entry = new(*e)
			it.Path = r.to.rename
		}
		r.items, r.byPath[it.Path] = append(r.items, it), it
		if it.skipped = it.parent.dropped(); it.skipped {
			continue
		}
		if !r.to.missing && (it.parent == nil || it.parent.existed()) {
			if it.old, err = r.lookFor(it); err != nil {
				r.fail(it, err)
				continue
			}
		}
		r.admit(it, cmp.Or(it.parent, outside))
	}
	return nil
}

func (r *receiver) lookFor(it *item) (*existing, error) {
	old, err := r.root.look(it.Path)
	if r.KeepDirLinks && it.IsDir() && old != nil && old.IsLink() {
		r.root.followed[it.Path] = true
		if dir, _ := r.root.look(it.Path); dir != nil { // any other link is replaced
			return dir, nil
		}
		delete(r.root.followed, it.Path)
	}
	return old, err
}

// admit skips an item, or gives it its mode. in is its directory.
func (r *receiver) admit(it, in *item) {
	isDevice := it.kind() == unix.S_IFCHR || it.kind() == unix.S_IFBLK
	switch {
	case r.spares(it) && it.Complete && it.old != nil:
		r.fail(it, errors.New("--ignore-existing keeps the file that has the place of this directory"))
	case r.spares(it):
		it.skipped = true
	case r.Devices && isDevice:
		r.fail(it, errors.New("gatesync does not copy devices; exclude it, or add --no-devices"))
	case !r.copies(*it.Entry):
		it.skipped = true
		r.report.text(Noticed, `skipping non-regular file "%s"`, it.shown)
	case it.IsLink() && r.SafeLinks && isUnsafe(*it.Entry):
		it.skipped = true
		r.report(Event{What: Remarked, Topic: "name", Text: fmt.Sprintf(`ignoring unsafe symlink "%s" -> "%s"`, it.shown, it.Link)})
	case it.IsDir() && it.existed() && r.restores: // a restore leaves the access of directories as it is
		it.Mode = it.old.Mode
		it.UID, it.GID = anyID, anyID
	case it.IsLink():
		it.sum = linkSum(it.Link)
	default:
		r.chooseAccess(it, in)
	}
}

// chooseAccess sets the mode of an item. A directory also gets the group and the umask that its new entries inherit.
func (r *receiver) chooseAccess(it, in *item) {
	it.Mode = r.Chmod.Apply(it.Mode, it.IsDir(), r.host.Umask)
	it.Mode = r.modeOf(it, in.umask, in.Mode)
	it.umask = in.umask
	if !it.IsDir() {
		return
	}

	it.group = groupIn(it, in.group, uint32(os.Getegid()))
	if it.existed() && !r.Perms { // it may have a default access list of its own
		it.umask = umaskIn(r.root.real+"/"+it.Path, r.host.Umask)
	}
}

func linkSum(target string) sum { return sumOf("\x00link\x00" + target) }

// sweep finds the entries that only the destination has.
type sweep struct {
	*receiver
	side   filter.Side
	rules  filter.Scope
	scopes map[string]filter.Scope
	spared map[identity]string // why a directory stays
	found  []*extra
}

// findExtras returns what is to be deleted, the content of each directory before the directory.
func (r *receiver) findExtras() []*extra {
	s := &sweep{receiver: r, side: filter.Receiver, rules: filter.NewScope(r.Rules), scopes: map[string]filter.Scope{}, spared: r.sparedDirs()}
	if r.DeleteExcluded {
		s.side = filter.StrictlyReceiver
	}
	deletes := r.Delete
	if deletes && r.listing.Incomplete && !r.IgnoreErrors {
		deletes = false
		r.report.text(Warned, "nothing is deleted, because a source cannot be read")
	}
	for _, it := range r.items {
		switch {
		case it.skipped || it.old == nil || !it.old.IsDir():
		case it.Complete && deletes:
			s.directory(extra{existing: it.old}, false)
		case it.IsDir():
		case deletes || r.Force:
			if !s.directory(extra{existing: it.old, blocks: it}, true) {
				r.fail(it, errInTheWay)
			}
		default:
			if names, err := r.root.names(it.Path); err != nil || len(names) > 0 {
				r.fail(it, fmt.Errorf("%w; add --force to delete it", errInTheWay))
			}
		}
	}
	return s.found
}

var errInTheWay = errors.New("a directory that is not empty has its place")

// sparedDirs returns the directories whose deletion would destroy saved files or the source itself.
func (r *receiver) sparedDirs() map[identity]string {
	spared := map[identity]string{}
	add := func(dir, why string) {
		if e, st, err := look(unix.AT_FDCWD, dir, true); err == nil && e.IsDir() {
			spared[st.ID] = why
		}
	}
	if r.data.path != "" {
		add(r.data.path, "it has gatesync's saved copies")
		add(filepath.Dir(r.data.path), "it has gatesync's saved copies")
	}
	if r.Backup {
		add(r.backupDir(), "it has the backups")
	}
	for i := 0; r.local != nil && i < len(r.Sources); i++ {
		add(r.Sources[i], "it is a source")
	}
	return spared
}

// scope returns the rules in a directory. With --delete-after, the files of rules that arrive count already.
func (s *sweep) scope(dir string) (scope filter.Scope, err error) {
	scope, known := s.scopes[dir]
	if known {
		return scope, nil
	}

	above, _ := split(dir)
	if dir == "" {
		scope = s.rules
	} else if scope, err = s.scope(above); err != nil {
		return scope, err
	}
	scope, err = scope.Enter(filepath.Join(s.root.real, dir), func(name string) ([]byte, error) {
		path, _ := filepath.Rel(s.root.real, name) // "" is no file of rules
		if content, ok := s.listing.RuleFiles[path]; ok && s.DeleteAfter && s.byPath[path] != nil && !s.byPath[path].skipped {
			return content, nil
		}
		return s.readRules(name)
	})
	if err == nil {
		s.scopes[dir] = scope
	}
	return scope, err
}

// directory collects the extras in a directory, and reports whether nothing else is in it. doomed is true if it is to go, too.
func (s *sweep) directory(dir extra, doomed bool) (emptied bool) {
	if why := s.spared[dir.stamp.ID]; why != "" && doomed {
		s.report.text(Warned, "%s is not deleted, because %s", dir.Path, why)
		return false
	}
	scope, scopeErr := s.scope(dir.Path)
	entries, emptied, err := s.unlisted(dir.Path)
	if err = cmp.Or(err, scopeErr); err != nil {
		s.report.text(Failed, "cannot delete in %s: %v", cmp.Or(dir.Path, "."), err)
		return false
	}
	for _, old := range entries {
		q := filter.Query{Path: old.Path, IsDir: old.IsDir(), Side: s.side, Doomed: doomed}
		x := extra{existing: old, blocks: dir.blocks, named: dir.named || scope.Names(q)}
		x.excluded = dir.excluded || s.DeleteExcluded && scope.Excludes(filter.Query{Path: q.Path, IsDir: q.IsDir})
		switch _, name := split(old.Path); {
		case s.root.ignores(old.Path, false), scope.Excludes(q):
		case isOwn(name):
			if doomed || !isMarkerOrStaging(s.root.real+"/"+dir.Path+"/", name, old.Entry) {
				s.report.text(Warned, "%s is not deleted, because gatesync reserves its name", old.Path)
			}
		case q.IsDir && s.OneFileSystem && old.stamp.ID.Dev != dir.stamp.ID.Dev:
			s.report.text(Noticed, "cannot delete mount point: %s", old.Path)
		case q.IsDir && !s.directory(x, true):
			s.report.text(Noticed, "cannot delete non-empty directory: %s", old.Path)
		default:
			s.found = append(s.found, &x)
			if s.BackupDir != "" || !s.backsUp(old, true) {
				continue
			}
		}
		emptied = false
	}
	return emptied
}

// unlisted returns the entries of a directory that the source lacks, in the order of their deletion, and reports whether
// those are all. It removes what a killed run has staged, unless this one may use that.
func (s *sweep) unlisted(dir string) (entries []*existing, all bool, err error) {
	names, err := s.root.names(dir)
	all = true
	for i := 0; i < len(names) && err == nil; i++ {
		var old *existing
		switch path := join(dir, names[i]); {
		case strings.HasPrefix(names[i], s.stagedPrefix):
			if in := s.byPath[dir]; !s.DryRun && (!s.resumes || in == nil || !in.IsDir()) {
				err = s.root.removeStaged(path)
			}
		case s.byPath[path] != nil:
			all = false
		default:
			if old, err = s.root.look(path); old != nil {
				entries = append(entries, old)
			}
		}
	}
	slices.SortFunc(entries, func(a, b *existing) int { return strings.Compare(b.SortKey(), a.SortKey()) })
	return entries, all, err
}
