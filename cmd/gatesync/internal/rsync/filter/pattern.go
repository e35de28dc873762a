package filter

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// pattern is the compiled pattern of a rule.
type pattern struct {
	anchored, dirOnly bool
	subtree           bool // it ends with "/***"
	lastName          bool // it can only match the last name of a path
	literal           string
	wildcard          *regexp.Regexp // nil for a literal, and for a malformed pattern, which matches nothing
}

func compile(text string) (p pattern) {
	wild := HasWildcard(text)
	text, p.dirOnly = strings.CutSuffix(text, "/")
	if text == "/***" {
		text = "/**"
	}
	text, p.subtree = strings.CutSuffix(text, "/***")
	text, p.anchored = strings.CutPrefix(text, "/")
	if !wild {
		p.literal = text
		return p
	}
	start, end := "^", "$"
	if !p.anchored {
		p.lastName = !p.subtree && !strings.Contains(text, "/") && !strings.Contains(text, "**")
		if rest := strings.TrimLeft(text, "*"); len(text)-len(rest) > 1 && strings.HasPrefix(rest, "/") {
			text = rest[1:] // "**/a" also matches "a"
		}
		if !p.lastName {
			start = "(?:^|/)"
		}
	}
	if p.subtree {
		end = "/"
	}
	expression, literal, ok := translate(text)
	if p.literal = literal; ok {
		p.wildcard, _ = regexp.Compile("(?s)" + start + expression + end) // see the field
	}
	return p
}

func (p pattern) matches(path string, isDir bool) bool {
	switch {
	case p.dirOnly && !isDir:
		return false
	case p.wildcard == nil:
		above, ok := strings.CutSuffix(path, p.literal)
		return ok && (above == "" || !p.anchored && strings.HasSuffix(above, "/"))
	case p.lastName:
		path = path[strings.LastIndexByte(path, '/')+1:]
	case p.subtree && isDir:
		path += "/"
	}
	return p.wildcard.MatchString(bytesAsRunes(path))
}

// HasWildcard reports whether a text is a pattern and not a plain name.
func HasWildcard(text string) bool { return strings.ContainsAny(text, "*?[") }

// bytesAsRunes makes a character of each byte, because rsync compares bytes.
func bytesAsRunes(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return s
	}
	runes := make([]rune, len(s))
	for i := range len(s) {
		runes[i] = rune(s[i])
	}
	return string(runes)
}

// translate returns the regular expression for a pattern. literal is the only text that it matches, or "".
func translate(text string) (expression, literal string, ok bool) {
	var out, plain strings.Builder
	wild := false
	for text != "" {
		n := 1
		wild = wild || HasWildcard(text[:1])
		switch text[0] {
		case '?':
			out.WriteString("[^/]")
		case '*':
			if n = len(text) - len(strings.TrimLeft(text, "*")); n > 1 {
				out.WriteString(".*")
			} else {
				out.WriteString("[^/]*")
			}
		case '[':
			if n = SetLen(text); n == 0 {
				return "", "", false
			}
			out.WriteString(translateSet(text[1 : n-1]))
		case '\\':
			if n = 2; len(text) < n {
				return "", "", false
			}
			fallthrough
		default:
			fmt.Fprintf(&out, `\x%02x`, text[n-1])
			plain.WriteByte(text[n-1])
		}
		text = text[n:]
	}
	if wild {
		plain.Reset()
	}
	return out.String(), plain.String(), true
}

// translateSet translates the text between the brackets of a set.
func translateSet(set string) string {
	out := "["
	if set[0] == '!' || set[0] == '^' {
		out, set = "[^/", set[1:]
	}
	for i := 0; i < len(set); i++ {
		switch end := strings.Index(set[i:], ":]"); {
		case strings.HasPrefix(set[i:], "[:") && end > 1:
			out += set[i : i+end+2]
			i += end + 1
		case set[i] == '-' && i > 0 && i+1 < len(set):
			out += "-"
		case set[i] == '\\' && i+1 < len(set):
			i++
			fallthrough
		default:
			out += fmt.Sprintf(`\x%02x`, set[i])
		}
	}
	return out + "]"
}

// SetLen returns the length of the set at the start of s, or 0 if it is not closed.
func SetLen(s string) int {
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
