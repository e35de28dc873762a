package top

import (
	"strings"

	"github.com/mattn/go-runewidth"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/web/overview"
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

// wrap fills lines with the words of a text. Commands in it are between backticks.
func wrap(indent, text string, in style, width int) (lines []line) {
	for paragraph := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		words := strings.TrimLeft(paragraph, " ")
		w := wrapper{indent: indent + paragraph[:len(paragraph)-len(words)], width: width}
		for _, p := range overview.Pieces(words) {
			s := in
			if p.Command {
				s = command
			}
			for i, part := range strings.Split(p.Text, " ") {
				if i > 0 {
					w.endWord()
				}
				w.word = append(w.word, span{part, s})
			}
		}
		w.endWord()
		lines = append(lines, append(w.lines, w.line)...)
	}
	return lines
}

// wrapper fills one paragraph.
type wrapper struct {
	indent string
	width  int
	lines  []line
	line   line // the line that is being filled
	used   int  // its width in columns
	word   line // of one or more styles
}

func (w *wrapper) endWord() {
	have := 0
	for _, s := range w.word {
		have += runewidth.StringWidth(s.text)
	}
	if have > 0 {
		if w.line != nil && w.used+1+have > w.width {
			w.lines, w.line = append(w.lines, w.line), nil
		}
		if w.line == nil {
			w.line, w.used = line{{w.indent, plain}}, len(w.indent)
		} else {
			w.line, w.used = append(w.line, span{" ", plain}), w.used+1
		}
		w.line, w.used = append(w.line, w.word...), w.used+have
	}
	w.word = nil
}
