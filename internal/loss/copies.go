package loss

import (
	"iter"
	"slices"
	"strings"
	"time"
)

// originals indexes the files that remain, to tell whether a missing file was only a copy of one.
// Equal names and contents do not prove that, because the folders of two tenants have them, too.
// So the copy must be named like a backup, or must have been made a moment ago.
type originals struct {
	paths    map[string]bool // each path, also with "*" in the place of each of its directories
	earliest map[namedContent]time.Time
}

type namedContent struct {
	name    string
	content Content
}

func newOriginals(present iter.Seq[File]) originals {
	o := originals{map[string]bool{}, map[namedContent]time.Time{}}
	for f := range present {
		o.paths[string(f.Path)] = true
		names := strings.Split(string(f.Path), "/")
		for i := range len(names) - 1 {
			o.paths[withName(names, i, "*")] = true
		}
		key := namedContent{f.Path.Base(), f.Content}
		if at, ok := o.earliest[key]; !ok || f.Since.Before(at) {
			o.earliest[key] = f.Since
		}
	}
	return o
}

// has reports whether the original of f is still there.
func (o originals) has(f Missing) bool {
	if at, ok := o.earliest[namedContent{f.Path.Base(), f.Content}]; ok && f.Since.Sub(at) > maxPause {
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
	switch strings.ToLower(word) {
	case "old", "bak", "bkp", "backup", "backups", "orig", "prev", "previous", "save", "saved", "copy":
		return true
	}
	return false
}
