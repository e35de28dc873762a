package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff/lcs"
)

const (
	// contextLines is how many unchanged lines a hunk shows before and after a change.
	contextLines = 3
	// maxLines bounds the memory of a comparison. If more lines lie between the first and the last
	// difference, they are all shown as replaced.
	maxLines = 500_000
)

// replacement puts whole lines in the place of the bytes from start to end of a text.
type replacement struct {
	start, end int
	lines      string
}

// replacements returns the edits that turn one text into another, in order.
func replacements(before, after string) (found []replacement) {
	if before == after {
		return nil
	}
	start, tail := commonLines(before, after)
	old, new := before[start:len(before)-tail], after[start:len(after)-tail]
	if countLines(old) > maxLines || countLines(new) > maxLines {
		return []replacement{{start, start + len(old), new}}
	}
	oldLines, newLines := slices.Collect(strings.Lines(old)), slices.Collect(strings.Lines(new))
	at, line := start, 0
	offsetOf := func(n int) int {
		for ; line < n; line++ {
			at += len(oldLines[line])
		}
		return at
	}
	for _, d := range lcs.DiffLines(oldLines, newLines) {
		found = append(found, replacement{offsetOf(d.Start), offsetOf(d.End), strings.Join(newLines[d.ReplStart:d.ReplEnd], "")})
	}
	return found
}

// commonLines returns how many bytes of whole lines two texts share at their start and their end.
func commonLines(a, b string) (head, tail int) {
	for line := range strings.Lines(a) {
		if !strings.HasSuffix(line, "\n") || !strings.HasPrefix(b[head:], line) {
			break
		}
		head += len(line)
	}
	a, b = a[head:], b[head:]
	for a != "" && b != "" {
		line := a[linesBack(a, len(a), 1):]
		if line != b[linesBack(b, len(b), 1):] {
			break
		}
		a, b, tail = a[:len(a)-len(line)], b[:len(b)-len(line)], tail+len(line)
	}
	return head, tail
}

func countLines(s string) int {
	n := strings.Count(s, "\n")
	if s != "" && !strings.HasSuffix(s, "\n") {
		n++
	}
	return n
}

// linesBack returns the offset that is n lines before the offset at.
func linesBack(s string, at, n int) int {
	for ; n > 0 && at > 0; n-- {
		at = strings.LastIndexByte(s[:at-1], '\n') + 1
	}
	return at
}

// linesOn returns the offset that is n lines after the offset at.
func linesOn(s string, at, n int) int {
	for ; n > 0; n-- {
		i := strings.IndexByte(s[at:], '\n')
		if i < 0 {
			return len(s)
		}
		at += i + 1
	}
	return at
}

// unified returns the unified difference of two texts, or "" if they are equal. It works on
// offsets, because a list of all lines can take many times the memory of the text.
func unified(from, to, before, after string) string {
	all := replacements(before, after)
	if len(all) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "--- %s\n+++ %s\n", from, to)
	grown := 0 // lines that earlier hunks have added
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].start <= linesOn(before, all[n-1].end, 2*contextLines) {
			n++
		}
		grown += writeHunk(&b, before, all[:n], grown)
		all = all[n:]
	}
	return b.String()
}

// writeHunk writes replacements that are close to each other, and returns how many lines they add.
func writeHunk(b *strings.Builder, before string, hunk []replacement, grown int) (added int) {
	start, end := linesBack(before, hunk[0].start, contextLines), linesOn(before, hunk[len(hunk)-1].end, contextLines)
	skipped, lines := countLines(before[:start]), countLines(before[start:end])
	size := end - start + lines
	for _, r := range hunk {
		added += countLines(r.lines) - countLines(before[r.start:r.end])
		size += len(r.lines) + countLines(r.lines)
	}
	fmt.Fprintf(b, "@@ -%s +%s @@\n", lineRange(skipped, lines), lineRange(skipped+grown, lines+added))
	b.Grow(size)
	for _, r := range hunk {
		writeLines(b, ' ', before[start:r.start])
		writeLines(b, '-', before[r.start:r.end])
		writeLines(b, '+', r.lines)
		start = r.end
	}
	writeLines(b, ' ', before[start:end])
	return added
}

// lineRange names the n lines that follow the skipped ones.
func lineRange(skipped, n int) string {
	switch n {
	case 0:
		return fmt.Sprintf("%d,0", skipped)
	case 1:
		return fmt.Sprint(skipped + 1)
	}
	return fmt.Sprintf("%d,%d", skipped+1, n)
}

func writeLines(b *strings.Builder, sign byte, lines string) {
	for line := range strings.Lines(lines) {
		b.WriteByte(sign)
		b.WriteString(line)
		if !strings.HasSuffix(line, "\n") {
			b.WriteString("\n\\ No newline at end of file\n")
		}
	}
}
