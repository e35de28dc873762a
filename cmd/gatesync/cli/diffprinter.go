package cli

import (
	"bufio"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
)

// diffPrinter prints compared paths for people. patch reads its output, too.
type diffPrinter struct {
	w        *bufio.Writer
	patch    history.Patch
	terminal bool // control characters are replaced
	colours  bool
}

func (a *app) diffPrinter() *diffPrinter {
	return &diffPrinter{w: bufio.NewWriter(unescaped(a.Stdout)), terminal: isTerminal(a.Stdout), colours: a.colours()}
}

// likePatch matches names that patch or git would take for their own syntax at the start of a line.
var likePatch = regexp.MustCompile(`^[ X]*([-+*@\\]|(diff|index|old|new|deleted|rename|copy) |Index|Prereq)`)

// show prints one path.
func (o *diffPrinter) show(d client.Difference) error {
	name := text.Path(string(d.Path))
	if likePatch.MatchString(name) {
		name = strconv.Quote(name)
	}
	for _, fact := range d.Facts() {
		o.line(name+": "+fact, "\x1b[1m")
	}
	if d.Lost {
		o.line(name+": content is no longer stored, so it cannot be compared", "")
	}
	for _, m := range d.Members {
		o.line("  "+memberLine(m), "")
	}
	if d.Archive && len(d.Members) == 0 {
		o.line("  the files in the archive are the same", "")
	}
	for line := range strings.Lines(o.patch.Header(d.Difference)) {
		o.line(strings.TrimSuffix(line, "\n"), "\x1b[1m")
	}
	margin := ""
	if d.Converted && d.Text != "" {
		o.line(name+": UTF-16 is shown as UTF-8, and patch skips it", "")
		margin = "| "
	}
	for line := range strings.Lines(d.Text) {
		o.line(margin+strings.TrimSuffix(line, "\n"), lineColour(line))
	}
	return o.w.Flush()
}

func memberLine(m history.Member) string {
	switch {
	case m.Old < 0:
		return fmt.Sprintf("+ %s (%s)", text.Path(m.Name), text.Plural(m.New, "byte"))
	case m.New < 0:
		return "- " + text.Path(m.Name)
	case m.Old == m.New:
		return fmt.Sprintf("~ %s (%s)", text.Path(m.Name), text.Plural(m.New, "byte"))
	}
	return fmt.Sprintf("~ %s (%s, before %s)", text.Path(m.Name), text.Plural(m.New, "byte"), text.Count(m.Old))
}

func lineColour(line string) string {
	switch {
	case strings.HasPrefix(line, "--- "), strings.HasPrefix(line, "+++ "):
		return "\x1b[1m"
	case strings.HasPrefix(line, "@@"):
		return "\x1b[36m"
	case strings.HasPrefix(line, "-"):
		return "\x1b[31m"
	case strings.HasPrefix(line, "+"):
		return "\x1b[32m"
	}
	return ""
}

// line prints one line. A file's content must not be able to control the terminal.
func (o *diffPrinter) line(s, colour string) {
	if o.terminal {
		s = escapeControls(strings.TrimSuffix(s, "\r"))
	}
	if o.colours && colour != "" {
		s = colour + s + "\x1b[0m"
	}
	fmt.Fprintln(o.w, s) // Flush reports the error
}

// jsonEntry is the JSON of an entry.
type jsonEntry struct {
	Kind   string `json:"kind"`
	Size   int64  `json:"size"`
	Mode   string `json:"mode"`
	Digest string `json:"digest,omitempty"`
	Target string `json:"target,omitempty"`
}

func newJSONEntry(e manifest.Entry) jsonEntry {
	j := jsonEntry{Kind: e.Kind.String(), Size: e.Size, Mode: fmt.Sprintf("%04o", e.Mode), Target: e.LinkTarget()}
	if !e.Digest.IsZero() {
		j.Digest = e.Digest.String()
	}
	return j
}

// jsonMember is the JSON of a file in an archive that differs.
type jsonMember struct {
	Name string `json:"name"`
	What string `json:"what"` // add, change, delete
	Size int64  `json:"size"`
}

// newJSONDifference returns the JSON of a compared path, but for the diff of a text.
func newJSONDifference(d client.Difference) jsonChange {
	j := newJSONChange(manifest.Committed{Path: d.Path, Old: manifest.Node{Entry: d.Old}, New: d.New})
	j.Lost, j.Skipped = d.Lost, d.Skipped
	if !d.Old.Absent() {
		j.Old = new(newJSONEntry(d.Old))
	}
	for _, m := range d.Members {
		what, size := "change", m.New
		switch {
		case m.Old < 0:
			what = "add"
		case m.New < 0:
			what, size = "delete", m.Old
		}
		j.Members = append(j.Members, jsonMember{m.Name, what, size})
	}
	return j
}
