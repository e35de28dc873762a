package deletions

import (
	"maps"
	"path"
	"strings"
	"unicode"

	"github.com/gatesync/gatesync/internal/base/versioned"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// Successors pairs missing files with related new files, one with one. A new file with other content must also
// fit. Of several related files only the first is tried, so the best candidates come first in arrived.
func Successors(missing, arrived []File, fits func(missing, arrived manifest.Path) bool) map[int]int {
	m := &matcher{}
	for i, f := range missing {
		m.missing, m.open = append(m.missing, Missing{File: f}), append(m.open, i)
	}
	for i, f := range arrived {
		m.arrived, m.free = append(m.arrived, New{File: f}), append(m.free, i)
	}
	pairs := pair(m, contentKey, func(Missing, New) bool { return true })
	m.take(pairs)
	maps.Copy(pairs, m.replace(func(f Missing, to New) bool { return fits(f.Path, to.Path) }, nameKey, versionlessKey, extensionKey))
	return pairs
}

// Related returns for each missing file one of the new files that have its name, or its directory and extension.
func Related(missing, arrived []File) map[manifest.Path]manifest.Path {
	related := map[manifest.Path]manifest.Path{}
	for _, key := range []func(File) string{extensionKey, nameKey} {
		byKey := map[string]manifest.Path{}
		for _, f := range arrived {
			byKey[key(f)] = f.Path
		}
		for _, f := range missing {
			if to, found := byKey[key(f)]; found {
				related[f.Path] = to
			}
		}
	}
	return related
}

func contentKey(f File) Content { return f.Content }

func nameKey(f File) string { return f.Path.Base() }

// extensionKey is equal for the files of one directory that have the same extension. A file without
// an extension has a key of its own.
func extensionKey(f File) string {
	ext := path.Ext(f.Path.Base())
	if ext == "" {
		return string(f.Path)
	}
	return string(f.Path.Dir()) + "/*" + ext
}

// versionlessKey is equal for shop2_1.0.car and shop2_1.1.car in one directory, and differs for shop3_1.0.car.
// The content cannot tell the version, because this package also judges WARs and other files, and gets only their digests.
func versionlessKey(f File) string {
	name, _ := versioned.Split(string(f.Path))
	return extensionKey(f) + "/" + name
}

// hasReleaseNumber reports whether the version in a file's name has several numbers. A single one may count unrelated files.
func hasReleaseNumber(f File) bool {
	_, version := versioned.Split(string(f.Path))
	return strings.Contains(strings.TrimLeft(version, "-_.#"), ".")
}

// firstWordKey is equal for orders_1.0.car and orders_1.1.car in one directory.
func firstWordKey(f File) string {
	name := f.Path.Base()
	if end := strings.IndexFunc(name, func(r rune) bool { return !unicode.IsLetter(r) }); end >= 0 {
		name = name[:end]
	}
	return extensionKey(f) + "/" + name
}

// pair gives each open file the first free file with the same key, if that fits. A file with a temporary
// name succeeds no other, and an empty file or a link succeeds only its like.
func pair[K comparable](m *matcher, key func(File) K, fits func(Missing, New) bool) map[int]int {
	type kind struct {
		key     K
		without manifest.Kind // of a link or an empty file, which have no content of their own
	}
	nothing, free := manifest.DigestOf(nil), map[kind][]int{}
	kindOf := func(f File) kind {
		if f.Content.Kind == manifest.Symlink || f.Content.Digest == nothing {
			return kind{key(f), f.Content.Kind}
		}
		return kind{key: key(f)}
	}
	for _, i := range m.free {
		if f := m.arrived[i].File; !tempname.Is(f.Path) {
			k := kindOf(f)
			free[k] = append(free[k], i)
		}
	}
	pairs := map[int]int{}
	for _, i := range m.open {
		f := m.missing[i]
		k := kindOf(f.File)
		if len(free[k]) == 0 {
			k.without = 0
		}
		if to := free[k]; len(to) > 0 && fits(f, m.arrived[to[0]]) {
			pairs[i], free[k] = to[0], to[1:]
		}
	}
	return pairs
}
