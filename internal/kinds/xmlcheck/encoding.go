package xmlcheck

import (
	_ "embed"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// charsets has a line for each of Java's encodings that extends ASCII, with the names that Woodstox takes.
// integration/gateways/testdata/Charsets.java prints it.
//
//go:embed charsets.txt
var charsets string

var (
	declarationStart = regexp.MustCompile(`^<\?xml\s`)
	declaration      = regexp.MustCompile(`^\s+version\s*=\s*("1\.[01]"|'1\.[01]')` +
		`(?:\s+encoding\s*=\s*("[^"]+"|'[^']+'))?(?:\s+standalone\s*=\s*("yes"|'yes'|"no"|'no'))?\s*$`)
	separators = regexp.MustCompile(`[-_\s]`)
	wideName   = regexp.MustCompile(`^(?:x-|cs|iso10646)?(utf16|utf32|ucs2|ucs4|unicode)(le|be|little|big)?(?:bom|unmarked)?$`)
)

func (s *scanner) decode(e encoding.Encoding) {
	encoded := s.in
	s.in = input{source: e.NewDecoder().Reader(&encoded), lines: encoded.position().line() - 1}
}

// detect chooses a decoder by the first bytes (XML 1.0, appendix F). It returns "" for an encoding that extends ASCII.
func (s *scanner) detect() (wide string) {
	switch {
	case s.take("\xff\xfe\x00\x00"), s.at("<\x00\x00\x00"):
		s.decode(utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM))
		return "UTF-32LE"
	case s.take("\x00\x00\xfe\xff"), s.at("\x00\x00\x00<"):
		s.decode(utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM))
		return "UTF-32BE"
	case s.take("\xff\xfe"), s.at("<\x00?\x00"):
		s.decode(unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM))
		return "UTF-16LE"
	case s.take("\xfe\xff"), s.at("\x00<\x00?"):
		s.decode(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM))
		return "UTF-16BE"
	case s.at(ebcdicStart):
		s.err = errUnjudged
	}
	s.take("\xef\xbb\xbf")
	return ""
}

// declaration consumes the XML declaration, if there is one, and goes on in its encoding.
func (s *scanner) declaration() {
	wide := s.detect()
	if wide == "" && s.take(`<?xml version="1.0" encoding="UTF-8"?>`) { // nearly all have this one, which changes nothing
		return
	}
	if !declarationStart.MatchString(s.ahead(len("<?xml "))) {
		return
	}
	var text strings.Builder
	for s.expect("<?xml"); !s.at(">") && s.more(); {
		s.keep(&text, s.next())
	}
	s.expect(">")
	inside, closed := strings.CutSuffix(text.String(), "?")
	values := declaration.FindStringSubmatch(inside)
	if values == nil || !closed {
		s.fail(`the declaration must look like <?xml version="1.0" encoding="UTF-8"?>`)
		return
	}
	s.xml11 = strings.Contains(values[1], "1.1")
	if values[2] == "" {
		return
	}
	name := values[2][1 : len(values[2])-1]
	short := strings.ToLower(name)
	if len(short) > 2 { // Woodstox finds a common encoding by two letters, and ignores separators after them
		short = short[:2] + separators.ReplaceAllString(short[2:], "")
	}
	switch declared := wideEncoding(short); {
	case wide != "" && (declared == "" || !strings.HasPrefix(wide, declared)):
		s.fail("the file is saved as %s, and declares %.40q", wide, name)
	case wide == "" && declared != "":
		s.fail("the file declares %q, and is not saved in that encoding", name)
	case wide != "", short == "utf8":
	case short == "ascii", short == "usascii":
		s.ascii = true
	case short == "iso88591", short == "isolatin1":
		s.useCharset("ISO-8859-1")
	case short == "shiftjis":
		s.useCharset("Shift_JIS")
	default:
		s.useCharset(name)
	}
}

// wideEncoding returns the usual name of a form of UTF-16 or UTF-32, and "" for other encodings.
func wideEncoding(short string) string {
	parts := wideName.FindStringSubmatch(short)
	if parts == nil {
		return ""
	}
	order := map[string]string{"le": "LE", "little": "LE", "be": "BE", "big": "BE"}[parts[2]]
	if parts[1] == "utf32" || parts[1] == "ucs4" {
		return "UTF-32" + order
	}
	return "UTF-16" + order
}

func (s *scanner) useCharset(name string) {
	for line := range strings.Lines(charsets) {
		names := strings.Fields(line)
		if !slices.Contains(names, strings.ToLower(name)) {
			continue
		}
		if e, err := htmlindex.Get(names[0]); err == nil && e != encoding.Replacement {
			s.decode(e)
		} else if s.guessed = true; strings.Contains(line, "022") { // ISO 2022 uses the bytes of markup for other characters
			s.err = errUnjudged
		}
		return
	}
	s.guessed = true
	s.fail("Java does not know the encoding %.40q, or the file is not saved in it", name)
}
