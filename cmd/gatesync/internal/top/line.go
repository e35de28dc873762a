package top

import (
	"regexp"
	"strings"

	"github.com/mattn/go-runewidth"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/report/overview"
)

// style is the parameter of an escape sequence that colours text. The colours are those of
// the terminal's own palette, which fit its background.
type style string

const (
	plain   style = ""
	bold    style = "1"
	quiet   style = "2"
	command style = "36"
)

var levelStyle = map[overview.Level]style{overview.Well: "32", overview.Warning: "33", overview.Problem: "1;31"}

var levelSign = map[overview.Level]string{overview.Well: "✓", overview.Warning: "!", overview.Problem: "✗"}

// span is text in one style.
type span struct {
	text  string
	style style
}

// line is one line of the screen.
type line []span

// paint returns the line for a terminal, or as plain text. It replaces control characters,
// so that a file name cannot control the terminal.
func (l line) paint(colours bool) string {
	var b strings.Builder
	for _, s := range l {
		part := text.Printable(s.text)
		if colours && s.style != plain && part != "" {
			part = "\x1b[" + string(s.style) + "m" + part + "\x1b[0m"
		}
		b.WriteString(part)
	}
	return strings.TrimRight(b.String(), " ")
}

// cut returns the part of a line that fits in a width.
func (l line) cut(width int) (out line) {
	for _, s := range l {
		s.text = text.Printable(s.text)
		have := runewidth.StringWidth(s.text)
		switch {
		case have <= width:
			out, width = append(out, s), width-have
		case width > 0:
			return append(out, span{runewidth.Truncate(s.text, width, "…"), s.style})
		default:
			return out
		}
	}
	return out
}

var (
	wordOrCommand = regexp.MustCompile(" *(`[^`]*`|[^ ])+")
	lineLabel     = regexp.MustCompile(`^( +[!-] | +|\S+  +)`)
)

// Fold breaks long lines between words, and indents the rest. A command stays whole, so that it can be pasted.
func Fold(s string, width int) string {
	var out []string
	for long := range strings.SplitSeq(s, "\n") {
		line, indent := "", strings.Repeat(" ", max(2, len(lineLabel.FindString(long))))
		for _, word := range wordOrCommand.FindAllString(long, -1) {
			if line != "" && runewidth.StringWidth(line+word) > width {
				out, line, word = append(out, line), indent, strings.TrimLeft(word, " ")
			}
			line += word
		}
		out = append(out, line)
	}
	return strings.Join(out, "\n")
}

// wrap fills lines with the words of a text. Commands in it are between backticks. A line's first span is its indent.
func wrap(indent, text string, in style, width int) (lines []line) {
	text = indent + strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", "\n"+indent)
	for folded := range strings.SplitSeq(Fold(text, width), "\n") {
		if runewidth.StringWidth(folded) > width && strings.Contains(folded, "`") { // the screen would cut the command
			lines = append(lines, wrap("", strings.ReplaceAll(folded, "`", ""), command, width)...)
			continue
		}
		l := line{{folded[:len(folded)-len(strings.TrimLeft(folded, " "))], plain}}
		for i, part := range strings.Split(strings.TrimLeft(folded, " "), "`") {
			l = append(l, span{part, []style{in, command}[i%2]})
		}
		lines = append(lines, l)
	}
	return lines
}
