package repair

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// AtFault returns the paths that the output of a check names, without the directories of other paths.
// Base names count only if the output has no whole path. Paths with a line number count alone, because
// nginx also names its main file after each error.
func AtFault(paths []string, output string) []string {
	dirs := lists.SetOf(paths, path.Dir)
	var whole, byName []string
	for _, p := range paths {
		switch {
		case dirs[p]:
		case mentions(output, p):
			whole = append(whole, p)
		case mentions(output, path.Base(p)):
			byName = append(byName, p)
		}
	}
	if len(whole) > 0 {
		return withLineNumbers(whole, output)
	}
	return byName
}

// withLineNumbers returns the paths that the output has with a line number, or all of them if it has none that way.
func withLineNumbers(paths []string, output string) []string {
	located := slices.DeleteFunc(slices.Clone(paths), func(p string) bool {
		_, rest, _ := strings.Cut(output, p+":")
		return rest == "" || rest[0] < '0' || rest[0] > '9'
	})
	if len(located) == 0 {
		return paths
	}
	return located
}

// mentions reports whether output has name, and not only as a part of a longer name.
func mentions(output, name string) bool {
	inName := func(r rune, _ int) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("._-", r)
	}
	for name != "" {
		before, after, found := strings.Cut(output, name)
		if !found {
			break
		}
		if !inName(utf8.DecodeLastRuneInString(before)) && !inName(utf8.DecodeRuneInString(strings.TrimPrefix(after, "."))) {
			return true
		}
		output = after
	}
	return false
}

// similar returns the path that was probably meant by typed, or "". It has the same base name, or
// one that differs in at most two adjacent characters.
func similar(typed string, paths []string) (best string) {
	least := 3
	name := strings.ToLower(path.Base(typed))
	for _, p := range paths {
		if strings.HasSuffix(p, "/"+typed) {
			return p
		}
		if d := differing(name, strings.ToLower(path.Base(p))); d < least && 2*d < len(name) {
			best, least = p, d
		}
	}
	return best
}

// differing returns the length of the longer string without the common prefix and suffix.
func differing(a, b string) int {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return max(len(a), len(b))
}

// Hint says that a typed path names nothing, and which of the held paths may be meant.
func Hint(typed string, held []string) string {
	hint := fmt.Sprintf("%q is neither held nor a path of the cluster; paths are relative to the tree's root", typed)
	if meant := similar(typed, held); meant != "" {
		return hint + fmt.Sprintf(": did you mean %q?", meant)
	}
	return hint + "; if its deletion is committed, `gatesync rollback` brings it back"
}
