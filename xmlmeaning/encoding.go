package xmlmeaning

import (
	"errors"
	"io"

	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
)

var errInexact = errors.New("its encoding or its version of XML cannot be read exactly")

// readText returns a document in UTF-8, without its declaration.
func readText(doc io.Reader) ([]byte, error) {
	text, isExact := xmlcheck.Text(doc)
	if !isExact {
		return nil, errInexact
	}
	return io.ReadAll(text)
}
