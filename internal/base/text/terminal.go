package text

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Path returns a path in full. It quotes a path that has characters which are not printable.
func Path(p string) string {
	if !printable(p) {
		return strconv.Quote(p)
	}
	return p
}

// Duration formats a duration for people, rounded by its length.
func Duration(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return d.Round(time.Microsecond).String()
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	case d < time.Minute:
		return fmt.Sprintf("%.1fs", d.Seconds())
	case d < 48*time.Hour:
		return d.Round(time.Second).String()
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}

// Printable replaces each character that is not printable, including line breaks.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, s)
}
