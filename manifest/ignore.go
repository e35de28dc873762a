package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Ignore reports which paths of a tree are ignored. They are not replicated, not
// deleted and not counted. It never changes, so any number of goroutines may use it.
//
// Patterns work as in .gitignore:
//   - Without a slash they match a name at any depth, with one they match from the
//     root. A slash at the end matches directories only. "**" spans directories.
//   - An exception begins with "!". The last pattern that matches a path decides.
//   - Everything below an ignored directory is ignored, and no exception changes
//     that. To keep one file of a directory, ignore "dir/*" and except "!dir/file".
//   - A backslash takes the meaning from the next character: "\!important".
//   - Brackets match one byte of a set, as in "[a-f]", "[!~]" and "[[:digit:]]".
//   - Blanks at the end do not count, unless a backslash comes before them.
//
// There are two differences. A "#" does not begin a comment, because each pattern is
// an item of a list. Braces give alternatives: "*.{tmp,bak}". Like git, a tree also has no
// empty directory for "dir/**", unless an exception follows.
//
// What gatesync and NFS clients keep beside the gateway's files (OwnPatterns,
// SillyRenamed) is always ignored, at any depth.
type Ignore struct {
	patterns []string // of the preset, then further ones
	rules    []ignoreRule
	unpacks  bool            // see Unpacked
	unpacked func(Path) bool // nil: not known
	inner    func() []Path   // see UnpackedAlsoIn; may be nil
}

type ignoreRule struct {
	glob      *regexp.Regexp
	rooted    bool // matches the whole path, not only the name
	dirOnly   bool
	exception bool
	origin    string // for people: the pattern as it was written, and where
	// What each matching name begins and ends with. Most names are told by that.
	prefix, suffix string
}

// NewIgnore compiles the patterns of a preset ("" is "plain") and further ones,
// which may except what the preset ignores.
func NewIgnore(preset string, patterns []string) (*Ignore, error) {
	preset = cmp.Or(preset, "plain")
	base, ok := presets()[preset]
	if !ok {
		return nil, fmt.Errorf("unknown preset %q: use one of %s", preset, strings.Join(Presets(), ", "))
	}
	all := slices.Concat(base.ignores, patterns)
	ig := &Ignore{patterns: all, unpacks: base.unpacks}
	for i, pattern := range all {
		r, err := newIgnoreRule(trimBlanks(pattern))
		if err != nil && trimBlanks(pattern) != pattern {
			if _, asWritten := newIgnoreRule(pattern); asWritten == nil {
				continue // like "/ ": it matches nothing, and earlier versions accepted it
			}
		}
		if err != nil {
			return nil, fmt.Errorf("the ignore pattern %q is not well formed: %w", pattern, err)
		}
		r.origin = fmt.Sprintf("%q under `ignore`", pattern)
		if i < len(base.ignores) {
			r.origin = fmt.Sprintf("%q of the preset %s", pattern, preset)
		}
		ig.rules = append(ig.rules, r)
		if dir, ok := strings.CutSuffix(trimBlanks(pattern), "/**"); ok && !slices.ContainsFunc(all[i:], isException) {
			if itself, err := newIgnoreRule("/" + strings.TrimPrefix(dir, "/") + "/"); err == nil { // else it is the root
				itself.origin = r.origin
				ig.rules = append(ig.rules, itself)
			}
		}
	}
	return ig, nil
}

func newIgnoreRule(pattern string) (r ignoreRule, err error) {
	pattern, r.exception = strings.CutPrefix(pattern, "!")
	pattern, r.dirOnly = strings.CutSuffix(pattern, "/")
	r.rooted = strings.Contains(pattern, "/")
	if pattern = strings.TrimPrefix(pattern, "/"); pattern == "" {
		return r, errors.New("it names no file")
	}
	r.prefix, r.suffix = literalEnds(pattern)
	r.glob, err = compileGlob(pattern)
	return r, err
}

// trimBlanks removes the blanks at the end of a pattern that no backslash protects.
func trimBlanks(pattern string) string {
	trimmed := strings.TrimRight(pattern, " ")
	if backslashes := len(trimmed) - len(strings.TrimRight(trimmed, `\`)); backslashes%2 == 1 && trimmed != pattern {
		return trimmed + " "
	}
	return trimmed
}

// Unpacked returns the same rules for a tree on a disk. For gateways that unpack archives,
// unpacked reports whether a directory in the root is what a gateway has made of one. Such
// a directory is ignored. Other gateways do not need the function, and it is not called.
func (ig *Ignore) Unpacked(unpacked func(dir Path) bool) *Ignore {
	if ig == nil || !ig.unpacks {
		return ig
	}
	out := *ig
	out.unpacked = unpacked
	return &out
}

// UnpackedAlsoIn returns the same rules for a gateway that also unpacks archives in some directories below the root.
// The function of Unpacked is then asked about the directories in those too.
func (ig *Ignore) UnpackedAlsoIn(inner func() []Path) *Ignore {
	if ig == nil || !ig.unpacks {
		return ig
	}

	out := *ig
	out.inner = inner
	return &out
}

// Patterns returns all patterns, those of the preset first. NewIgnore makes rules of them,
// with the preset "plain", that ignore at least the same paths.
func (ig *Ignore) Patterns() []string {
	if ig == nil {
		return nil
	}
	all := slices.Clone(ig.patterns)
	if ig.unpacks {
		all = append(all, "/*/")
	}
	return all
}

// inUnpacked reports whether p is a directory that a gateway has unpacked, or lies in one.
func (ig *Ignore) inUnpacked(p Path, isDir bool) (dir Path, unpacked bool) {
	if ig.unpacked == nil {
		return "", false
	}

	unpackedIn := func(prefix string) bool {
		rest, isBelow := strings.CutPrefix(string(p), prefix)
		name, _, hasMore := strings.Cut(rest, "/")
		dir = Path(prefix + name)
		return isBelow && (hasMore || isDir) && ig.unpacked(dir)
	}
	unpackedInInner := func(base Path) bool { return unpackedIn(string(base) + "/") }

	unpacked = unpackedIn("") || ig.inner != nil && slices.ContainsFunc(ig.inner(), unpackedInInner)
	return dir, unpacked
}

func isException(pattern string) bool { return strings.HasPrefix(pattern, "!") }

// Match reports whether p or a directory above it is ignored. A nil Ignore has no
// patterns.
func (ig *Ignore) Match(p Path, isDir bool) bool {
	return ig.matchItself(p, isDir) || ig.covers(p.Dir())
}

// In returns Match for the entries of one directory. It applies the patterns to the directory and
// to those above it only once.
func (ig *Ignore) In(dir Path) func(p Path, isDir bool) bool {
	covered := ig.covers(dir)
	return func(p Path, isDir bool) bool { return ig.matchItself(p, isDir) || covered }
}

// covers reports whether a pattern ignores a directory or one above it.
func (ig *Ignore) covers(dir Path) bool {
	for ; ig != nil && dir != ""; dir = dir.Dir() {
		if ig.matchOne(dir, true) {
			return true
		}
	}
	return false
}

// matchItself is Match without what the patterns say about the directories above p.
func (ig *Ignore) matchItself(p Path, isDir bool) bool {
	if isOwn(p) || SillyRenamed(p) {
		return true
	}
	if ig == nil {
		return false
	}
	_, unpacked := ig.inUnpacked(p, isDir)
	return unpacked || ig.matchOne(p, isDir)
}

// OwnPatterns returns the patterns of gatesync's own files. They occur below the root
// if a target lies inside the tree.
func OwnPatterns() []string { return []string{MarkerDir, MarkerDir + "-*"} }

// isOwn reports whether one of OwnPatterns matches p or a directory above it.
func isOwn(p Path) bool {
	if !strings.Contains(string(p), MarkerDir) {
		return false
	}
	for name := range strings.SplitSeq(string(p), "/") {
		if name == MarkerDir || strings.HasPrefix(name, MarkerDir+"-") {
			return true
		}
	}
	return false
}

// SillyRenamed reports whether an NFS client made the name. The client does so when
// a file is removed or replaced while a program on its machine has it open. The
// name is ".nfs", the inode and a counter in hexadecimal. The file disappears with
// the last close, without an event.
func SillyRenamed(p Path) bool {
	digits, ok := strings.CutPrefix(p.Base(), ".nfs")
	return ok && len(digits) == 24 && strings.Trim(digits, "0123456789abcdef") == ""
}

// Rule says which rule ignores p, and the path that the rule matches, which is p or a
// directory above it. It returns "" if p is not ignored.
func (ig *Ignore) Rule(p Path, isDir bool) (rule string, matched Path) {
	switch {
	case !ig.Match(p, isDir):
		return "", ""
	case isOwn(p) || SillyRenamed(p):
		return "names that gatesync and NFS clients keep for themselves", p
	}
	if dir, unpacked := ig.inUnpacked(p, isDir); unpacked {
		return "directories that the gateway has unpacked", dir
	}
	for i := 0; i < len(p); i++ {
		if p[i] == '/' && ig.matchOne(p[:i], true) {
			return ig.deciding(p[:i], true).origin, p[:i]
		}
	}
	return ig.deciding(p, isDir).origin, p
}

// matchOne applies the last rule that matches p, whatever its directory is.
func (ig *Ignore) matchOne(p Path, isDir bool) bool {
	r := ig.deciding(p, isDir)
	return r != nil && !r.exception
}

// deciding returns the last rule that matches p, or nil.
func (ig *Ignore) deciding(p Path, isDir bool) *ignoreRule {
	base := p.Base()
	for i := len(ig.rules) - 1; i >= 0; i-- {
		r := &ig.rules[i]
		if r.dirOnly && !isDir {
			continue
		}
		name := base
		if r.rooted {
			name = string(p)
		}
		if r.hasOuterBytes(name) && r.matches(name) {
			return r
		}
	}
	return nil
}

// hasOuterBytes rules most names out without a call. A deep path meets each rule once for each of its levels.
func (r *ignoreRule) hasOuterBytes(name string) bool {
	if name == "" {
		return true
	}
	begins := r.prefix == "" || r.prefix[0] == name[0]
	ends := r.suffix == "" || r.suffix[len(r.suffix)-1] == name[len(name)-1]
	return begins && ends
}

func (r *ignoreRule) matches(name string) bool {
	return strings.HasPrefix(name, r.prefix) && strings.HasSuffix(name, r.suffix) && r.glob.MatchString(bytesAsRunes(name))
}

// literalEnds returns the text before the first special character of a pattern and the text
// behind the last one. "**/b" also matches "b", so a slash after that character does not count.
func literalEnds(glob string) (prefix, suffix string) {
	first := strings.IndexAny(glob, `*?[{\`)
	if first < 0 {
		return glob, glob
	}
	return glob[:first], strings.TrimLeft(glob[strings.LastIndexAny(glob, `*?]}\`)+1:], "/")
}
