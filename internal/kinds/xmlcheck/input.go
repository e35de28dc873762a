package xmlcheck

import (
	"io"
	"strings"
	"sync"
)

// windowSize is how much of a document is read at once.
const windowSize = 8 << 10

// readBuffers are used again, because a tree has many small documents.
var readBuffers = sync.Pool{New: func() any { return new([windowSize]byte) }}

// input is a document or the text of an entity.
type input struct {
	// window is read and not consumed yet. It is a string, so that a name needs no copy. Such a name keeps the
	// whole window in memory, so clone the names of which a document can have any number.
	window string
	source io.Reader // has what follows the window
	read   string    // the window as it was after the last read
	lines  int       // that have ended before that
	ended  error     // io.EOF, or why the source has failed
}

// textInput returns the input of a text that is in memory.
func textInput(text string) input { return input{window: text, read: text, ended: io.EOF} }

// position is a place in the input. Only messages need its line, so that is counted late.
type position struct {
	lines int    // that have ended before the text
	text  string // which ends at the place
}

func (p position) line() int { return 1 + p.lines + strings.Count(p.text, "\n") }

// position returns where the window begins.
func (in *input) position() position {
	return position{in.lines, in.read[:len(in.read)-len(in.window)]}
}

// fill reads until the window has n bytes, or the source has ended.
func (in *input) fill(n int) {
	for len(in.window) < n && in.ended == nil {
		in.lines = in.position().line() - 1

		buffer := readBuffers.Get().(*[windowSize]byte)
		kept := copy(buffer[:], in.window)
		read, err := in.source.Read(buffer[kept:])
		in.window = string(buffer[:kept+read])
		in.read = in.window
		in.ended = err
		readBuffers.Put(buffer)
	}
}

// Read lets a decoder take over the rest of the input.
func (in *input) Read(b []byte) (int, error) {
	in.fill(1)
	if in.window == "" {
		return 0, in.ended
	}
	n := copy(b, in.window)
	in.window = in.window[n:]
	return n, nil
}

// byteSet has ASCII characters that need no further test in some construct, so that they can be consumed in runs.
type byteSet [256]bool

var (
	textBytes    = allowedExcept("<&]")
	valueBytes   = allowedExcept(`<&"'`)
	literalBytes = allowedExcept(`-?]"'`) // these begin the end of a comment, an instruction, CDATA or a literal
	spaceBytes   = asciiSet(isSpace)
	nameBytes    = asciiSet(isNameCharacter)
)

func asciiSet(has func(rune) bool) *byteSet {
	var set byteSet
	for r := range rune(0x7f) {
		set[r] = has(r)
	}
	return &set
}

func allowedExcept(special string) *byteSet {
	return asciiSet(func(r rune) bool {
		allowed := r >= ' ' || isSpace(r)
		return allowed && !strings.ContainsRune(special, r)
	})
}

// span returns how many bytes at the start of a text are in the set.
func (set *byteSet) span(text string) int {
	for i := range len(text) {
		if !set[text[i]] {
			return i
		}
	}
	return len(text)
}
