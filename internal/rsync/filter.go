package rsync

import (
	"errors"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/manifest"
)

// filter holds include and exclude rules. The first rule that matches a name decides.
//
// Both ends of a push understand ignore patterns, in which the last match decides, so a filter is
// translated into those. rsync matches names from the top of the transfer, which may lie above the
// root of the pushed tree. A rule is therefore a list of tokens, of which a directory can use up some.
type filter []rule

type rule struct {
	include, dirOnly bool
	tokens           []string // each is an ignore pattern for one byte, or one of the constants below
}

// The tokens that match any number of bytes.
const (
	anyName = "*"          // no slash
	anyPath = "{*,*/**/*}" // rsync's "**", which also matches slashes in the middle of a name
	anyDirs = "**/"        // no directory or several; only at the start of a rule
)

// add adds the rule of --include or --exclude. "+ " or "- " before the pattern overrides the option,
// and "!" removes all earlier rules.
func (f *filter) add(pattern string, include bool) error {
	switch {
	case pattern == "":
		return nil
	case pattern == "!":
		*f = nil
		return nil
	case strings.HasPrefix(pattern, "+ "), strings.HasPrefix(pattern, "- "):
		if include, pattern = pattern[0] == '+', pattern[2:]; pattern == "" {
			return errors.New("the pattern is missing")
		}
	}
	wild := strings.ContainsAny(pattern, "*?[")
	pattern, dirOnly := strings.CutSuffix(pattern, "/")
	if dir, ok := strings.CutSuffix(pattern, "/***"); ok { // the directory and everything in it
		f.addRule(rule{include: include, dirOnly: true}, dir, wild)
		pattern = dir + "/**"
	}
	f.addRule(rule{include: include, dirOnly: dirOnly}, pattern, wild)
	return nil
}

// addList adds the rules of --exclude-from, one on each line.
func (f *filter) addList(text string) error {
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if line[0] == '#' || line[0] == ';' {
			continue
		}
		if err := f.add(line, false); err != nil {
			return err
		}
	}
	return nil
}

// addRule adds a rule, unless its pattern can match nothing.
func (f *filter) addRule(r rule, pattern string, wild bool) {
	pattern, anchored := strings.CutPrefix(pattern, "/")
	if !anchored {
		r.tokens = []string{anyDirs}
		if rest := strings.TrimLeft(pattern, "*"); len(pattern)-len(rest) > 1 && strings.HasPrefix(rest, "/") {
			pattern = rest[1:] // "**/a" also matches "a"
		}
	}
	if tokens := tokenize(pattern, wild); len(tokens) > 0 && tokens[len(tokens)-1] != "/" {
		r.tokens = append(r.tokens, tokens...)
		*f = append(*f, r)
	}
}

// tokenize splits a pattern, and returns nil if it is malformed. A backslash is an escape only in a
// pattern with wildcards.
func tokenize(pattern string, wild bool) (tokens []string) {
	for pattern != "" {
		token, n := literal(pattern[:1]), 1
		switch c := pattern[0]; {
		case !wild:
		case c == '?':
			token = "?"
		case c == '*':
			if token, n = anyName, len(pattern)-len(strings.TrimLeft(pattern, "*")); n > 1 {
				token = anyPath
			}
		case c == '[':
			if n = bracketLen(pattern); n == 0 {
				return nil
			}
			token = pattern[:n]
		case c == '\\':
			if len(pattern) == 1 {
				return nil
			}
			token, n = literal(pattern[1:2]), 2
		}
		tokens, pattern = append(tokens, token), pattern[n:]
	}
	return tokens
}

// bracketLen returns the length of the set at the start of s, or 0 if it is not closed.
func bracketLen(s string) int {
	first := 1
	if strings.HasPrefix(s, "[!") || strings.HasPrefix(s, "[^") {
		first = 2
	}
	for i := first; i < len(s); i++ {
		switch {
		case s[i] == ']' && i > first:
			return i + 1
		case s[i] == '\\':
			i++
		case strings.HasPrefix(s[i:], "[:"):
			if end := strings.IndexByte(s[i:], ']'); end > 2 && s[i+end-1] == ':' {
				i += end
			}
		}
	}
	return 0
}

// literal returns the ignore pattern that matches exactly s.
func literal(s string) string {
	var out strings.Builder
	for i := range len(s) {
		if strings.IndexByte(`\*?[]{}! `, s[i]) >= 0 {
			out.WriteByte('\\')
		}
		out.WriteByte(s[i])
	}
	return out.String()
}

// patterns returns the ignore patterns for the paths in a directory at the top of the transfer, or
// for all paths if dir is "". The tree has that directory at the path at.
func (f filter) patterns(dir, at string) (patterns []string) {
	root := "/"
	if at != "" {
		root += literal(at) + "/"
	}
	for _, r := range slices.Backward(f) {
		for _, from := range r.after(dir) {
			pattern := root + strings.Join(r.tokens[from:], "")
			if r.tokens[from] == "/" {
				continue // no name is empty
			}
			if r.dirOnly {
				pattern += "/"
			}
			if r.include {
				pattern = "!" + pattern
			}
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// after returns the positions in the tokens at which a match can go on after dir and a slash.
func (r rule) after(dir string) (positions []int) {
	if dir == "" {
		return []int{0}
	}
	for i, token := range r.tokens {
		switch {
		case token == anyDirs,
			token == anyPath && matches(r.tokens[:i], anyName, dir):
			positions = append(positions, i)
		case token == "/" && matches(r.tokens[:i], "", dir):
			positions = append(positions, i+1)
		}
	}
	return positions
}

// matches reports whether tokens, followed by the pattern tail, match a name without a slash.
func matches(tokens []string, tail, name string) bool {
	ignore, err := manifest.NewIgnore("", []string{"/" + strings.Join(tokens, "") + "{" + tail + "}"})
	return err == nil && ignore.Match(manifest.Path(name), true)
}
