package xmlcheck

import (
	"bufio"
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
	in        *bufio.Reader
	err       error
	line      int
	kept      int
	expanding []string // the entities in whose text the scanner is
	xml11     bool
	ascii     bool // other characters are mistakes
	guessed   bool // there is no decoder for the encoding, so characters beyond ASCII count as letters
}

func (s *scanner) fail(format string, args ...any) {
	if s.err == nil {
		s.err = &xml.SyntaxError{Msg: fmt.Sprintf(format, args...), Line: s.line}
	}
}

// ahead returns up to n bytes without consuming them.
func (s *scanner) ahead(n int) []byte {
	if s.err != nil {
		return nil
	}
	b, err := s.in.Peek(n)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return b
}

func (s *scanner) discard(n int) { _, _ = s.in.Discard(n) } // the bytes are in the buffer

// peek returns the next character and its length.
func (s *scanner) peek() (r rune, size int) {
	r, size = utf8.DecodeRune(s.ahead(utf8.UTFMax))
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
	} else if r == '\n' && len(s.expanding) == 0 {
		s.line++
	}
	return r
}

func (s *scanner) at(text string) bool { return string(s.ahead(len(text))) == text }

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
		s.fail("expected %s, and found %q", expected, s.next())
	}
}

func (s *scanner) expect(text string) { s.require(s.take(text), text) }

// until reports whether a loop goes on, because neither its end nor an error has come. It consumes the end.
func (s *scanner) until(end string) bool { return !s.take(end) && s.err == nil }

func (s *scanner) skipPast(end string) {
	for s.until(end) {
		s.next()
	}
}

func isSpace(r rune) bool { return r == ' ' || r == '\n' || r == '\t' || r == '\r' }

// space consumes white space, and reports whether there was any.
func (s *scanner) space() (found bool) {
	for r, _ := s.peek(); isSpace(r); r, _ = s.peek() {
		s.next()
		found = true
	}
	return found
}

func (s *scanner) atQuote() bool { return s.at(`"`) || s.at("'") }

// quote consumes a quotation mark, and returns it.
func (s *scanner) quote() string {
	s.require(s.atQuote(), "a quotation mark")
	return string(s.next())
}

// keep adds a character to a text, unless that is nil.
func (s *scanner) keep(text *strings.Builder, r rune) {
	if text == nil {
		return
	}
	text.WriteRune(r)
	if s.kept += utf8.RuneLen(r); s.kept > maxKept {
		s.err = cmp.Or(s.err, errUnjudged)
	}
}

func isLetter(r rune) bool { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r == '_' }

// word consumes the characters that may belong to a name without a prefix.
func (s *scanner) word() string {
	var word strings.Builder
	for r, size := s.peek(); isLetter(r) || r >= '0' && r <= '9' || r == '-' || r == '.' || r > 0x7f; r, size = s.peek() {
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
	name := s.name()
	if s.take(":") {
		name += ":" + s.name()
	}
	return name
}
