package blocks

import (
	"bytes"
	"encoding/binary"
	"io"
)

// Delta returns the tokens of a delta between two versions, in the form that delta.PatchOver
// reads once it is compressed. content is the new version, and copies are the result of its Scan.
func Delta(content io.ReaderAt, length int64, copies []Copy) io.Reader {
	var parts []io.Reader
	var at, oldEnd int64 // the end of the last copy in the new and in the old version
	newBytesUpTo := func(end int64) {
		if n := end - at; n > 0 {
			token := binary.AppendUvarint(nil, uint64(n)<<1)
			parts = append(parts, bytes.NewReader(token), io.NewSectionReader(content, at, n))
		}
	}
	for _, c := range copies {
		newBytesUpTo(c.New)
		token := binary.AppendUvarint(nil, uint64(c.Length)<<1|1)
		parts = append(parts, bytes.NewReader(binary.AppendVarint(token, c.Old-oldEnd)))
		at, oldEnd = c.New+c.Length, c.Old+c.Length
	}
	newBytesUpTo(length)
	return io.MultiReader(parts...)
}
