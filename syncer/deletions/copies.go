package deletions

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// originals indexes the files that remain, to tell whether a missing file was only a copy of one.
// Equal names and contents do not prove that, because the folders of two tenants have them, too.
// So the copy must be named like a backup or a staged release, must have been made a moment ago, or
// must have been moved over the original.
type originals struct {
	paths    map[string]bool        // each path, also with "*" in the place of each of its directories
	dirs     map[manifest.Path]bool // whether the directory for which a missing file was staged has a file
	earliest map[namedContent]time.Time
	edited   map[namedContent]time.Time // the latest
}

// maxEditDelay is how long after a file went missing the file that it was moved over may be found edited.
const maxEditDelay = 15 * time.Second

type namedContent struct {
	name    string
	content Content
}

// possibleOriginals returns the files among which the originals of some missing files must be. An old file with
// an ordinary name has an original only if it was moved over that.
func (c Change) possibleOriginals(missing []int) iter.Seq[File] {
	mayBeCopy := func(i int) bool {
		f := c.Missing[i]
		_, staged := stagedFor(f.Path)
		return staged || isBackup(f.Path) || !f.Since.IsZero()
	}
	if c.Edited == nil || slices.ContainsFunc(missing, mayBeCopy) {
		return c.Present
	}
	return c.Edited
}

// newOriginals indexes the present files whose names the originals of the missing ones can have.
// An empty file is no original.
func newOriginals(present iter.Seq[File], missing []Missing) originals {
	o := originals{map[string]bool{}, map[manifest.Path]bool{}, map[namedContent]time.Time{}, map[namedContent]time.Time{}}
	wanted := map[string]bool{}
	for _, f := range missing {
		stem, _ := backupStem(f.Path.Base())
		wanted[f.Path.Base()], wanted[stem] = true, true
		if to, staged := stagedFor(f.Path); staged {
			o.dirs[to.Dir()] = false
		}
	}
	nothing := manifest.DigestOf(nil)
	for f := range present {
		if f.Content.Digest == nothing {
			continue
		}
		if _, asked := o.dirs[f.Path.Dir()]; asked {
			o.dirs[f.Path.Dir()] = true
		}
		if !wanted[f.Path.Base()] {
			continue
		}
		o.paths[string(f.Path)] = true
		names := strings.Split(string(f.Path), "/")
		for i := range len(names) - 1 {
			o.paths[withName(names, i, "*")] = true
		}
		key := namedContent{f.Path.Base(), f.Content}
		if at, ok := o.earliest[key]; !ok || f.Since.Before(at) {
			o.earliest[key] = f.Since
		}
		o.edited[key] = lists.Latest(o.edited[key], f.Edited)
	}
	return o
}

// has reports whether the original of f is still there.
func (o originals) has(f Missing) bool {
	key := namedContent{f.Path.Base(), f.Content}
	if at, ok := o.earliest[key]; ok && f.Since.Sub(at) > maxPause {
		return true
	}
	if to, ok := stagedFor(f.Path); ok && (o.paths[string(to)] || !f.Since.IsZero() && o.dirs[to.Dir()]) {
		return true
	}
	// Two files that were edited together are no move.
	if at, ok := o.edited[key]; ok && at.Sub(f.Edited) > maxPause && f.Went.Sub(at) <= maxPause && at.Sub(f.Went) <= maxEditDelay {
		return true
	}
	names := strings.Split(string(f.Path), "/")
	for i, name := range names {
		stem, ok := backupStem(name)
		if !ok {
			continue
		}
		if stem != "" && o.paths[withName(names, i, stem)] {
			return true // conf.old/x is a copy of conf/x
		}
		if stem == "" && (o.paths[withName(names, i, "*")] || o.paths[withName(names, i)]) {
			return true // old/x and backup/conf/x are copies of conf/x
		}
	}
	return false
}

// withName returns the path of some names, with the one at index i replaced or left out.
func withName(names []string, i int, name ...string) string {
	return strings.Join(slices.Concat(names[:i], name, names[i+1:]), "/")
}

// isBackup reports whether a path is named like a backup, or lies in a directory that is.
func isBackup[P ~string](path P) bool {
	return slices.ContainsFunc(strings.Split(string(path), "/"), func(name string) bool { _, ok := backupStem(name); return ok })
}

// stagedFor reports whether a path lies in a directory that is named like a release before its activation, and
// returns the path that it will have. That is conf/x for conf.new/x and conf-next/x.
func stagedFor(path manifest.Path) (manifest.Path, bool) {
	names := strings.Split(string(path), "/")
	for i, name := range names[:len(names)-1] {
		end := strings.LastIndexAny(name, "._-")
		if end > 0 && slices.Contains([]string{"new", "next", "staged"}, strings.ToLower(name[end+1:])) {
			return manifest.Path(withName(names, i, name[:end])), true
		}
	}
	return "", false
}

// minDateDigits is the length of a date like 20240131.
const minDateDigits = 8

// backupStem reports whether a name is that of a backup, and returns the name of the original.
// That is "conf" for conf.old, conf-bak2, old_conf, conf~ and conf.2024-01-31. It is "" for old and backup.1.
func backupStem(name string) (stem string, ok bool) {
	const separators = "._- "
	if stem, ok := strings.CutSuffix(name, "~"); ok {
		return stem, true
	}
	unnumbered := strings.TrimRight(name, "0123456789:"+separators)
	if i := strings.LastIndexAny(unnumbered, separators); isBackupWord(unnumbered[i+1:]) {
		return unnumbered[:max(i, 0)], true
	}
	if i := strings.IndexAny(name, separators); i > 0 && isBackupWord(name[:i]) {
		return name[i+1:], true
	}
	number := name[len(unnumbered):]
	if i := strings.IndexAny(number, separators); i >= 0 && unnumbered != "" && len(number)-i > minDateDigits {
		return unnumbered + number[:i], true
	}
	return "", false
}

func isBackupWord(word string) bool {
	words := []string{"old", "bak", "bkp", "backup", "backups", "orig", "prev", "previous", "save", "saved", "copy"}
	return slices.Contains(words, strings.ToLower(word))
}
