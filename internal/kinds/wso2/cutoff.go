package wso2

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/gatesync/gatesync/manifest"
)

// These formats refuse only what a full disk or an interrupted copy leaves. The other gateways have a committed file
// already, so that passes.

// axisArchive is the format of an Axis2 service.
type axisArchive struct{}

func (axisArchive) Judge(p manifest.Path, content io.ReaderAt, size int64, committed bool) error {
	if committed {
		return nil
	}
	if _, err := zip.NewReader(content, size); err != nil {
		return fmt.Errorf("%s: not a whole AAR: %w", p, err)
	}
	return nil
}

// eventStream is the format of a stream's definition. Other errors of syntax pass, because the product's parser may be lenient.
type eventStream struct{}

func (eventStream) Judge(p manifest.Path, content io.ReaderAt, size int64, committed bool) error {
	const maxSize = 1 << 20
	if committed || size > maxSize {
		return nil
	}

	doc, err := io.ReadAll(io.NewSectionReader(content, 0, size))
	if err != nil {
		return fmt.Errorf("%s: %w", p, err)
	}

	err = json.NewDecoder(bytes.NewReader(doc)).Decode(new(json.RawMessage))
	endsEarly := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	endsInZeros := bytes.HasSuffix(doc, []byte{0, 0})
	if endsEarly || endsInZeros {
		return fmt.Errorf("%s: the JSON is cut off", p)
	}
	return nil
}
