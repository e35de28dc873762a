package xmlmeaning

import (
	"bytes"
	"fmt"
	"regexp"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
)

var declaredEncoding = regexp.MustCompile(`^<\?xml\s[^>]*?encoding\s*=\s*["']([^"']+)["']`)

// toUTF8 converts a document to UTF-8 without a byte-order mark. The first bytes decide about the
// encoding, and then the declaration (XML 1.0, appendix F).
func toUTF8(doc []byte) ([]byte, error) {
	starts := func(s string) bool { return bytes.HasPrefix(doc, []byte(s)) }
	switch {
	case starts("\xef\xbb\xbf"):
		return doc[3:], nil
	case starts("\xff\xfe"), starts("<\x00"):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Bytes(doc)
	case starts("\xfe\xff"), starts("\x00<"):
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewDecoder().Bytes(doc)
	}
	label := declaredEncoding.FindSubmatch(doc)
	if label == nil || bytes.EqualFold(label[1], []byte("utf-8")) {
		return doc, nil
	}
	e, err := htmlindex.Get(string(label[1]))
	if err != nil {
		return nil, fmt.Errorf("encoding %q: %w", label[1], err)
	}
	return e.NewDecoder().Bytes(doc)
}
