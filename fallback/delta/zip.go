package delta

import (
	"bytes"
	"encoding/binary"
)

// A new build of an archive often has the same entries, with new times in all of their
// headers. So chunks of archives also end where a header begins, and where it ends. Then
// those of the entries stay the same.

// zipHeader is the signature at the start of each entry of a zip file.
const zipHeader = "PK\x03\x04"

// ZipCutter cuts an archive into parts, from its beginning.
type ZipCutter struct {
	plain       func([]byte) int
	least, most int
	entry       int // bytes since the end of the last header at which it has cut
}

// NewZipCutter makes one from a function that cuts other content. A header of up to most bytes
// is a part of its own if at least so many bytes lie between it and the one before, so that the
// number of parts stays bounded.
func NewZipCutter(least, most int, plain func([]byte) int) *ZipCutter {
	return &ZipCutter{plain: plain, least: least, most: most, entry: least}
}

// Cut returns the length of the next part of b.
func (z *ZipCutter) Cut(b []byte) int {
	if n := zipHeaderLength(b); n > 0 && n <= z.most && z.entry >= z.least {
		z.entry = 0
		return n
	}
	n := z.plain(b)
	for at := 1; at < n; at++ {
		next := bytes.Index(b[at:min(n+len(zipHeader)-1, len(b))], []byte(zipHeader))
		if next < 0 {
			break
		}
		if at += next; z.entry+at >= z.least && zipHeaderLength(b[at:]) > 0 {
			n = at
		}
	}
	z.entry += n
	return n
}

// BeginsZip reports whether b begins with the header of an entry.
func BeginsZip(b []byte) bool { return zipHeaderLength(b) > 0 }

// zipHeaderLength returns the length of the header with which b begins, or 0.
func zipHeaderLength(b []byte) int {
	const fixed = 30
	if len(b) < fixed || string(b[:len(zipHeader)]) != zipHeader {
		return 0
	}
	name, extra := binary.LittleEndian.Uint16(b[26:]), binary.LittleEndian.Uint16(b[28:])
	n := fixed + int(name) + int(extra)
	if name == 0 || n > len(b) {
		return 0
	}
	return n
}
