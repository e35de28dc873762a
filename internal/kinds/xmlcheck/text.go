package xmlcheck

import (
	"bytes"
	"encoding/xml"
	"io"
	"regexp"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// ebcdicStart is "<?xm" in EBCDIC.
const ebcdicStart = "\x4c\x6f\xa7\x94"

var (
	// controlReference matches the references to control characters that only XML 1.1 allows.
	controlReference = regexp.MustCompile(`(?i)&#(x0*([1-8bcef]|1[0-9a-f])|0*([1-8]|1[124-9]|2[0-9]|3[01]));`)
	anyDeclaration   = regexp.MustCompile(`^<\?xml\s[^>]*>`)
)

// NewDecoder returns a lenient reader of a document in any encoding that Check accepts. It also accepts unknown entities.
func NewDecoder(doc io.Reader) *xml.Decoder {
	text, _ := Text(doc)
	decoder := xml.NewDecoder(text)
	decoder.Strict = false
	return decoder
}

// Text returns a document as XML 1.0 in UTF-8, without its declaration. So encoding/xml can read each document that Check passes.
// isExact is false if characters may have been replaced, as for an encoding without a decoder.
// It reads a rare document whole, so the caller limits the size.
func Text(doc io.Reader) (text io.Reader, isExact bool) {
	s := &scanner{in: input{source: doc}}
	if s.at(ebcdicStart) { // the code pages agree on the letters, the digits and most markup
		whole, _ := io.ReadAll(charmap.CodePage037.NewDecoder().Reader(&s.in)) // the parser reports a missing end
		return bytes.NewReader(anyDeclaration.ReplaceAll(whole, nil)), false
	}

	s.declaration()
	text = &s.in
	if s.guessed {
		text = unicode.UTF8.NewDecoder().Reader(text)
	}
	if !s.xml11 {
		return text, !s.guessed
	}

	whole, _ := io.ReadAll(text) // likewise
	return bytes.NewReader(controlReference.ReplaceAll(whole, []byte(" "))), false
}
