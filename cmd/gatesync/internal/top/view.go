package top

import (
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/node/status"
)

// maxMembers is how many members top lists. Of more, it lists those that differ.
const maxMembers = 12

// view draws an overview for a terminal.
type view struct {
	*overview.Overview
	width int
	lines []line
}

// draw returns the lines of an overview.
func draw(o *overview.Overview, width int) []line {
	v := &view{Overview: o, width: width}
	v.verdict()
	v.members()
	v.trees()
	v.lastHour()
	v.latest()
	for _, section := range diagnosis.Sections(v.Findings()) {
		v.findings(section)
	}
	return v.lines
}

func (v *view) add(spans ...span) { v.lines = append(v.lines, spans) }

func (v *view) text(indent, text string, in style) {
	v.lines = append(v.lines, wrap(indent, text, in, v.width)...)
}

func (v *view) head(title string) {
	v.add()
	v.add(span{title, quiet})
}

func (v *view) verdict() {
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

func (v *view) members() {
	v.head("MEMBERS")
	var shown []status.MemberStatus
	for _, m := range v.Status.Members {
		own := m.ID == v.Status.Node.ID || m.ID == v.Status.Leader
		if len(v.Status.Members) <= maxMembers || own || v.Member(m).Level != overview.Well {
			shown = append(shown, m)
		}
	}
	shown = shown[:min(len(shown), 2*maxMembers)]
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

func (v *view) trees() {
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

func (v *view) waiting(w overview.Waiting) {
	level := overview.Problem
	if w.What == "conflict" || w.What == "blocked" {
		level = overview.Warning
	}
	v.text("  ", w.What+": "+w.Why, levelStyle[level])
	for _, p := range w.Paths {
		v.add(span{"    " + overview.Name(p), plain})
	}
	if more := w.Count - len(w.Paths); more > 0 && len(w.Paths) > 0 {
		v.add(span{"    and " + overview.Count(more) + " more", quiet})
	}
	for _, way := range w.Ways {
		v.text("    ", "`"+way.Command+"` # "+way.Does, quiet)
	}
}

func (v *view) lastHour() {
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

func (v *view) latest() {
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

func (v *view) findings(section diagnosis.Section) {
	v.head(strings.ToUpper(section.Heading))
	level := map[diagnosis.Severity]overview.Level{diagnosis.Problem: overview.Problem, diagnosis.Warning: overview.Warning}
	for _, f := range section.Findings {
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
