package cli

import (
	"slices"
	"strings"
	"unicode"

	"github.com/mattn/go-runewidth"

	"github.com/gatesync/gatesync/internal/diagnosis"
	"github.com/gatesync/gatesync/node/status"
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

// paint returns the line for a terminal, or as plain text. Nothing that a name holds can
// reach the terminal as a command.
func (l line) paint(colours bool) string {
	var b strings.Builder
	for _, s := range l {
		text := printable(s.text)
		if colours && s.style != plain && text != "" {
			text = "\x1b[" + string(s.style) + "m" + text + "\x1b[0m"
		}
		b.WriteString(text)
	}
	return strings.TrimRight(b.String(), " ")
}

// printable returns a text in which nothing commands a terminal.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, s)
}

// cut returns the part of a line that has room in a width.
func (l line) cut(width int) (out line) {
	for _, s := range l {
		s.text = printable(s.text)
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
	line   line // the one under way
	used   int  // columns of it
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

// membersShown is how many members top lists. Of more, it lists those that differ.
const membersShown = 12

// topView draws an overview for a terminal.
type topView struct {
	*overview.Overview
	width int
	lines []line
}

// drawTop returns the lines of an overview.
func drawTop(o *overview.Overview, width int) []line {
	v := &topView{Overview: o, width: width}
	v.verdict()
	v.members()
	v.trees()
	v.lastHour()
	v.latest()
	v.findings()
	return v.lines
}

func (v *topView) add(spans ...span) { v.lines = append(v.lines, spans) }

func (v *topView) text(indent, text string, in style) {
	v.lines = append(v.lines, wrap(indent, text, in, v.width)...)
}

func (v *topView) head(title string) {
	v.add()
	v.add(span{title, quiet})
}

func (v *topView) verdict() {
	c := v.Verdict
	v.add(span{levelSign[c.Level] + " ", levelStyle[c.Level]}, span{c.Title, bold}, span{"  " + overview.Name(v.Status.Node.Name), quiet})
	if c.Text != "" {
		v.text("  ", c.Text, plain)
	}
	if c.Command != "" {
		on := ""
		if c.On != "" {
			on = "on " + overview.Name(c.On) + ": "
		}
		v.text("  ", on+"`"+c.Command+"`", quiet)
	}
}

func (v *topView) members() {
	v.head("MEMBERS")
	var shown []status.MemberStatus
	for _, m := range v.Status.Members {
		own := m.ID == v.Status.Node.ID || m.ID == v.Status.Leader
		if len(v.Status.Members) <= membersShown || own || v.Member(m).Level != overview.Well {
			shown = append(shown, m)
		}
	}
	shown = shown[:min(len(shown), 2*membersShown)]
	names, states := 0, 0
	for _, m := range shown {
		names, states = max(names, runewidth.StringWidth(overview.Name(m.Name))), max(states, len(v.Member(m).Says))
	}
	for _, m := range shown {
		state, notes := v.Member(m), []string{}
		if from := v.Follows(m); from != "" && m.Alive {
			notes = append(notes, "follows "+from)
		}
		if m.ID == v.Status.Node.ID {
			notes = append(notes, "this node")
		}
		v.add(span{levelSign[state.Level] + " ", levelStyle[state.Level]}, span{runewidth.FillRight(overview.Name(m.Name), names+2), plain},
			span{runewidth.FillRight(state.Says, states+2), plain}, span{strings.Join(notes, ", "), quiet})
	}
	for _, m := range v.Status.Members {
		for _, job := range m.Work {
			v.add(span{"  " + overview.Name(m.Name) + " is busy: ", plain}, span{overview.Job(job), quiet})
		}
	}
	if more := len(v.Status.Members) - len(shown); more > 0 {
		v.add(span{"  and " + overview.Plural(more, "more member"), quiet})
	}
}

func (v *topView) trees() {
	v.head("TREES")
	for _, t := range v.Status.Trees {
		state := v.Tree(t)
		v.add(span{levelSign[state.Level] + " ", levelStyle[state.Level]}, span{t.Name + "  ", bold}, span{state.Says + "  ", plain},
			span{overview.Plural(t.Files, "file") + ", " + overview.Size(t.Bytes) + "  " + overview.Name(t.Path), quiet})
		if revisions := v.Gateway(t); revisions != "" {
			v.text("  ", revisions, quiet)
		}
		if t.Root != "" {
			v.text("  ", t.Root, plain)
		}
		for _, w := range v.Waiting {
			if w.Tree == t.Name {
				v.waiting(w)
			}
		}
	}
	if len(v.Status.Trees) == 0 {
		v.add(span{"  none: this node is a witness", quiet})
	}
}

func (v *topView) waiting(w overview.Waiting) {
	level := overview.Problem
	if w.What == "conflict" || w.What == "blocked" {
		level = overview.Warning
	}
	lines := wrap("  ", w.What+": "+w.Why, plain, v.width)
	lines[0][1].style = levelStyle[level] // the first word
	v.lines = append(v.lines, lines...)
	for _, p := range w.Paths {
		v.add(span{"    " + overview.Name(p), plain})
	}
	if more := w.Count - len(w.Paths); more > 0 && len(w.Paths) > 0 {
		v.add(span{"    and " + overview.Count(more) + " more", quiet})
	}
	for _, way := range w.Ways {
		v.text("    ", "`"+way.Command+"`  # "+way.Does, quiet)
	}
}

func (v *topView) lastHour() {
	series := v.LastHour()
	if series == nil {
		return
	}
	v.head("LAST HOUR")
	for _, s := range series {
		v.add(span{runewidth.FillRight(s.Title, 9), plain}, span{sparks(s, min(60, v.width/2)), command}, span{"  " + s.Says, quiet})
	}
}

// sparks draws a series in so many characters. Every value above zero is visible.
func sparks(s overview.Series, columns int) string {
	const heights = "▁▂▃▄▅▆▇█"
	largest, out := s.Largest(), make([]rune, columns)
	for i := range out {
		value := 0.0
		for _, list := range [][]float64{s.Values, s.Opposite} {
			if from, to := i*len(list)/columns, (i+1)*len(list)/columns; from < to {
				value = max(value, slices.Max(list[from:to]))
			}
		}
		out[i] = ' '
		if value > 0 {
			out[i] = []rune(heights)[min(7, int(value/largest*8))]
		}
	}
	return string(out)
}

func (v *topView) latest() {
	v.head("LATEST REVISIONS")
	for _, r := range v.Latest {
		end := "  " + overview.Name(r.Node) + ", " + v.Ago(r.Time)
		if counts := r.Counts(); counts != "" {
			end = "  " + counts + end
		}
		number := runewidth.FillLeft(overview.Count(r.Number), len(overview.Count(v.Latest[0].Number))) + "  "
		room := max(12, v.width-len(number)-runewidth.StringWidth(end))
		title := runewidth.FillRight(runewidth.Truncate(overview.Name(r.Title()), room, "…"), room)
		v.add(span{number, bold}, span{title, plain}, span{end, quiet})
	}
}

func (v *topView) findings() {
	findings := v.Findings()
	if len(findings) == 0 {
		return
	}
	v.head("NEEDS ATTENTION")
	level := map[diagnosis.Severity]overview.Level{diagnosis.Problem: overview.Problem, diagnosis.Warning: overview.Warning}
	for _, f := range findings {
		lines := wrap("  ", f.Headline(), plain, v.width)
		if l := level[f.Severity]; l != "" && len(lines[0]) > 0 {
			lines[0][0] = span{levelSign[l] + " ", levelStyle[l]}
		}
		v.lines = append(v.lines, lines...)
		if more := diagnosis.Explanation(f); more != "" {
			v.text("    ", more, plain)
		}
	}
}
