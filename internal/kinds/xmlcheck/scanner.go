package xmlcheck

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	eof = -1
	// maxKept bounds the bytes of the names and values that are in memory at one time.
	maxKept = 4 << 20
)

// errUnjudged ends the check of a document that may be correct.
var errUnjudged = errors.New("the document cannot be judged")

// scanner reads characters from UTF-8. After the first error it is at the end of its input.
type scanner struct {
	in        input
	err       error
	kept      int
	expanding []string // the entities in whose text the scanner is
	reference position // of the first of them in the document
	xml11     bool
	ascii     bool // other characters are mistakes
	guessed   bool // there is no decoder for the encoding, so characters beyond ASCII count as letters
}

func (s *scanner) fail(format string, args ...any) {
	if s.err == nil {
		s.err = &xml.SyntaxError{Msg: fmt.Sprintf(format, args...), Line: s.position().line()}
	}
}

// position returns how far the document is consumed.
func (s *scanner) position() position {
	if len(s.expanding) > 0 {
		return s.reference
	}
	return s.in.position()
}

// ahead returns the next bytes without consuming them. They are at least n, unless the input ends before.
func (s *scanner) ahead(n int) string {
	if len(s.in.window) < n || s.err != nil {
		s.refill(n)
	}
	return s.in.window
}

// refill is the rare part of ahead, which must stay small enough to be inlined.
func (s *scanner) refill(n int) {
	if s.err != nil {
		s.in.window = ""
		return
	}
	s.in.fill(n)
	if len(s.in.window) < n && !errors.Is(s.in.ended, io.EOF) {
		s.err = s.in.ended
	}
}

func (s *scanner) discard(n int) { s.in.window = s.in.window[n:] }

// run consumes and returns bytes of a set. It reads nothing, so more of them may follow.
func (s *scanner) run(set *byteSet) string {
	window := s.in.window
	n := set.span(window)
	s.discard(n)
	return window[:n]
}

// atVisibleASCII reports whether the next character is known to be ASCII, and neither a space nor a control character.
func (s *scanner) atVisibleASCII() bool {
	return s.in.window != "" && s.in.window[0] > ' ' && s.in.window[0] < 0x7f
}

// peek returns the next character and its length.
func (s *scanner) peek() (r rune, size int) {
	r, size = utf8.DecodeRuneInString(s.ahead(utf8.UTFMax))
	switch {
	case size == 0:
	case r >= ' ' && r < 0x7f, isSpace(r), len(s.expanding) > 0:
		return r, size
	case r > 0x7f && s.guessed:
		return 'À' + r%16, size
	case r == utf8.RuneError && size == 1, r > 0x7f && s.ascii:
		s.fail("the file is not saved in the encoding that it declares, which is UTF-8 by default")
	case s.xml11 && (r == 0x85 || r == 0x2028):
		return '\n', size
	case r < ' ', r == 0xfffe, r == 0xffff, s.xml11 && r < 0xa0:
		s.fail("the character %U is not allowed", r)
	default:
		return r, size
	}
	return eof, 0
}

func (s *scanner) more() bool { return len(s.ahead(1)) > 0 }

func (s *scanner) next() rune {
	r, size := s.peek()
	s.discard(size)
	if r == eof {
		s.fail("unexpected EOF")
	} else if r == '\n' && size > 1 { // a line end of XML 1.1
		s.in.lines++
	}
	return r
}

func (s *scanner) at(text string) bool {
	window := s.ahead(len(text))
	if window == "" || window[0] != text[0] { // the first byte decides most calls
		return false
	}
	return len(text) == 1 || strings.HasPrefix(window, text)
}

// take consumes a text if it comes next, and reports whether it has.
func (s *scanner) take(text string) bool {
	found := s.at(text)
	if found {
		s.discard(len(text))
	}
	return found
}

// require fails unless something that was expected has been found.
func (s *scanner) require(found bool, expected string) {
	if !found {
		s.missing(expected)
	}
}

func (s *scanner) missing(expected string) { s.fail("expected %s, and found %q", expected, s.next()) }

func (s *scanner) expect(text string) { s.require(s.take(text), text) }

// until reports whether a loop goes on, because neither its end nor an error has come. It consumes the end.
func (s *scanner) until(end string) bool { return !s.take(end) && s.err == nil }

func (s *scanner) skipPast(end string) {
	for s.until(end) {
		s.next()
		s.run(literalBytes)
	}
}

func isSpace(r rune) bool { return r == ' ' || r == '\n' || r == '\t' || r == '\r' }

// space consumes white space, and reports whether there was any.
func (s *scanner) space() (found bool) {
	found = s.run(spaceBytes) != ""
	if s.atVisibleASCII() {
		return found
	}

	for r, _ := s.peek(); isSpace(r); r, _ = s.peek() {
		s.next()
		found = true
	}
	return found
}

func (s *scanner) atQuote() bool { return s.at(`"`) || s.at("'") }

// quote consumes a quotation mark, and returns it.
func (s *scanner) quote() string {
	if s.take(`"`) {
		return `"`
	}
	s.require(s.take("'"), "a quotation mark")
	return "'"
}

// keep adds a character to a text, unless that is nil.
func (s *scanner) keep(text *strings.Builder, r rune) {
	if text == nil {
		return
	}
	text.WriteRune(r)
	s.count(utf8.RuneLen(r))
}

// count notes that some more bytes stay in memory.
func (s *scanner) count(n int) {
	s.kept += n
	if s.kept > maxKept {
		s.err = cmp.Or(s.err, errUnjudged)
	}
}

func isLetter(r rune) bool { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r == '_' }

func isNameCharacter(r rune) bool {
	digit := r >= '0' && r <= '9'
	return isLetter(r) || digit || r == '-' || r == '.' || r > 0x7f
}

// word consumes the characters that may belong to a name without a prefix.
func (s *scanner) word() string {
	var word strings.Builder
	for r, size := s.peek(); isNameCharacter(r); r, size = s.peek() {
		s.discard(size)
		s.keep(&word, r)
	}
	return word.String()
}

const nameStart11 = `A-Z_a-z\xC0-\xD6\xD8-\xF6\xF8-\x{2FF}\x{370}-\x{37D}\x{37F}-\x{1FFF}\x{200C}\x{200D}\x{2070}-\x{218F}` +
	`\x{2C00}-\x{2FEF}\x{3001}-\x{D7FF}\x{F900}-\x{FDCF}\x{FDF0}-\x{FFFD}\x{10000}-\x{EFFFF}`

var name11 = regexp.MustCompile(`^[` + nameStart11 + `][-.0-9\xB7\x{300}-\x{36F}\x{203F}\x{2040}` + nameStart11 + `]*$`)

// name consumes a name without a prefix.
func (s *scanner) name() string {
	name := s.word()
	s.require(name != "", "a name")
	if name != "" && !s.isName(name) {
		s.fail("%+.80q is no valid name", name)
	}
	return name
}

func (s *scanner) isName(word string) bool {
	switch {
	case utf8.RuneCountInString(word) == len(word):
		return isLetter(rune(word[0]))
	case s.xml11:
		return name11.MatchString(word)
	}
	_, err := xml.NewDecoder(strings.NewReader("<" + word + ">")).RawToken() // it has the tables of XML 1.0
	return err == nil
}

// qualifiedName consumes a name that may have a prefix.
func (s *scanner) qualifiedName() string {
	if name := asciiQualifiedName(s.in.window); name != "" {
		s.discard(len(name))
		s.count(len(name))
		return name
	}

	name := s.name()
	if s.take(":") {
		name += ":" + s.name()
	}
	return name
}

// asciiQualifiedName returns the valid ASCII name at the start of a text, or "" if there is none or it may go on.
func asciiQualifiedName(text string) string {
	first := asciiNameLength(text)
	if first == 0 || text[first] != ':' {
		return text[:first]
	}
	local := asciiNameLength(text[first+1:])
	if local == 0 {
		return ""
	}
	return text[:first+1+local]
}

// asciiNameLength is asciiQualifiedName for a name without a prefix, and returns its length.
func asciiNameLength(text string) int {
	n := nameBytes.span(text)
	ends := n < len(text) && text[n] < utf8.RuneSelf
	if !ends || !isLetter(rune(text[0])) {
		return 0
	}
	return n
}
