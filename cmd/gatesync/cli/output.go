package cli

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/gatesync/gatesync/config"
)

// printJSON prints one document, indented for people who read it.
func (a *app) printJSON(v any) error {
	enc := json.NewEncoder(a.Stdout)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// printLine prints one document on one line, as part of a stream.
func (a *app) printLine(v any) error {
	enc := json.NewEncoder(a.Stdout)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// table prints aligned columns.
func table(w io.Writer, rows [][]string) {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, r := range rows {
		fmt.Fprintln(tw, escapeControls(strings.Join(r, "\t"))) // first, because escapes take room
	}
	_ = tw.Flush() // the tests and the shell notice a writer that fails
}

// jsonPath is a path in JSON. The bytes of a name that is not UTF-8 are in a second
// field, so that a program can tell any two paths apart.
type jsonPath struct {
	Path  string `json:"path"`
	Bytes string `json:"path_base64,omitempty"`
}

func newJSONPath(p []byte) jsonPath {
	j := jsonPath{Path: string(p)}
	if !utf8.Valid(p) {
		j.Bytes = base64.StdEncoding.EncodeToString(p)
	}
	return j
}

// showPath quotes a path with characters that could change the terminal.
func showPath(p string) string {
	if !utf8.ValidString(p) || strings.ContainsFunc(p, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(p)
	}
	return p
}

// count formats a number for people: 12,345.
func count[N ~int | ~int64 | ~uint64 | ~uint32](n N) string {
	s := strconv.FormatInt(int64(n), 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// plural returns a number with its noun: "1 file", "2 files".
func plural[N ~int | ~int64 | ~uint64](n N, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return count(n) + " " + what + "s"
}

// size formats a number of bytes for people.
func size[N ~int | ~int64 | ~uint64](n N) string { return config.Size(n).Rounded() }

// duration formats a duration for people, rounded by its length.
func duration(d time.Duration) string {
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

// ago formats the time since an event: "5m0s ago".
func ago(d time.Duration) string { return duration(d.Round(time.Second)) + " ago" }

// stamp formats a time in the local time zone.
func stamp(ns int64) string {
	if ns == 0 {
		return "-"
	}
	return time.Unix(0, ns).Format("2006-01-02 15:04:05")
}
