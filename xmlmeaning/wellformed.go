package xmlmeaning

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
)

// WellFormed returns why a document is not well-formed XML, or nil. It does not look into the
// declarations of a document type, so a document with entities of its own is read leniently.
func WellFormed(doc []byte) error {
	doc, err := readText(bytes.NewReader(doc))
	if err != nil {
		return err
	}
	return wellFormed(bytes.NewReader(doc), func(int) {})
}

// wellFormed reads UTF-8. It calls next with the depth before each token.
func wellFormed(doc io.Reader, next func(depth int)) error {
	d := xml.NewDecoder(doc)
	d.CharsetReader = func(_ string, converted io.Reader) (io.Reader, error) { return converted, nil }
	refuse := func(why string) error {
		line, _ := d.InputPos()
		return &xml.SyntaxError{Msg: why, Line: line}
	}
	for depth, roots := 0, 0; ; {
		next(depth)
		token, err := d.Token()
		switch {
		case errors.Is(err, io.EOF) && roots == 0:
			return refuse("there is no element")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		switch t := token.(type) {
		case xml.Directive:
			d.Strict = d.Strict && !bytes.Contains(t, []byte("<!ENTITY"))
		case xml.StartElement:
			if depth++; depth == 1 {
				roots++
			}
			if roots > 1 {
				return refuse("there is a second root element")
			}
			if name := repeated(t.Attr); name != "" {
				return refuse(fmt.Sprintf("the attribute %s is repeated", name))
			}
		case xml.EndElement:
			depth--
		case xml.CharData:
			if depth == 0 && len(bytes.TrimSpace(t)) > 0 {
				return refuse("there is text outside of the root element")
			}
		}
	}
}

// repeated returns the name of an attribute that occurs twice, or "".
func repeated(attributes []xml.Attr) string {
	seen := make(map[xml.Name]bool, len(attributes))
	for _, a := range attributes {
		if seen[a.Name] {
			return a.Name.Local
		}
		seen[a.Name] = true
	}
	return ""
}
