package overview

import (
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/text"
)

// Name returns a name as it can be shown anywhere. Characters that are invisible, or that
// change the order of others, are escaped. A long name loses its middle.
func Name(s string) string { return text.Name(s) }

// Quote returns a word as it is typed into a shell.
func Quote(s string) string { return text.Quote(s) }

// pathWord returns a path of a tree as an argument of a command.
func pathWord(p string) string {
	if strings.HasPrefix(p, "-") {
		p = "./" + p
	}
	return Quote(p)
}

// Count formats a number: 12,345.
func Count[N ~int | ~int64 | ~uint64](n N) string { return text.Count(n) }

// Plural returns a number with its noun: "1 file", "2 files".
func Plural[N ~int | ~int64 | ~uint64](n N, noun string) string { return text.Plural(n, noun) }

// Size formats a number of bytes.
func Size[N ~int | ~int64 | ~uint64](n N) string { return text.Size(n) }

// Span formats a duration in one unit, so that it rarely changes.
func Span(d time.Duration) string { return text.Span(d) }

// Piece is a part of a text: words, or a command.
type Piece struct {
	Text    string
	Command bool
}

// Pieces splits a text at its backticks.
func Pieces(text string) (out []Piece) {
	for i, s := range strings.Split(text, "`") {
		if s != "" {
			out = append(out, Piece{Text: s, Command: i%2 == 1})
		}
	}
	return out
}
