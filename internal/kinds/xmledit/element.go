package xmledit

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

const (
	blanks = " \t\r\n"
	// usualIndent is one level of indentation where the document shows none.
	usualIndent = "    "
)

var attributePattern = regexp.MustCompile(`\s([^\s=]+)\s*=\s*("[^"]*"|'[^']*')`)

// document is a text with the edits that are to be made in it.
type document struct {
	text  string
	plain string // see masked
	edits []edit
}

// edit replaces a part of the original text.
type edit struct {
	span
	with string
}

// Element is an element of a document. Its methods read the original text, and Document returns the edited one.
// All values are as they are written, without any escaping. Each value may be set once.
type Element struct {
	doc        *document
	parent     *Element
	children   []*Element
	name       string // without a prefix
	start, end span   // its tags; the end of <a/> is empty
	texts      []span // its own text, between comments and children
}

// Find returns the elements at the end of a path of names below this one, in the order of the document.
func (e *Element) Find(path ...string) (found []*Element) {
	if len(path) == 0 {
		return []*Element{e}
	}
	for _, child := range e.children {
		if child.name == path[0] {
			found = append(found, child.Find(path[1:]...)...)
		}
	}
	return found
}

// Attribute returns the value of an attribute, or "".
func (e *Element) Attribute(name string) string {
	value, _ := e.valueOf(name)
	return e.doc.text[value.from:value.to]
}

func (e *Element) valueOf(name string) (span, bool) {
	tag := e.doc.plain[e.start.from:e.start.to]
	for _, match := range attributePattern.FindAllStringSubmatchIndex(tag, -1) {
		if tag[match[2]:match[3]] == name {
			return span{e.start.from + match[4] + 1, e.start.from + match[5] - 1}, true
		}
	}
	return span{}, false
}

// SetAttribute replaces the value of an attribute, or adds the attribute after the others.
func (e *Element) SetAttribute(name, value string) {
	if old, exists := e.valueOf(name); exists {
		e.doc.replace(old, value)
		return
	}

	tag := e.doc.plain[e.start.from:e.start.to]
	end := e.start.from + len(strings.TrimRight(tag, "/>"+blanks))
	e.doc.replace(span{end, end}, " "+name+`="`+value+`"`)
}

// RemoveAttribute removes an attribute with the white space before it. It undoes the SetAttribute that has added it.
func (e *Element) RemoveAttribute(name string) {
	value, exists := e.valueOf(name)
	if !exists {
		return
	}

	beforeValue := strings.TrimRight(e.doc.plain[:value.from-len(`"`)], "="+blanks)
	beforeName := strings.TrimRight(strings.TrimSuffix(beforeValue, name), blanks)
	e.doc.replace(span{len(beforeName), value.to + len(`"`)}, "")
}

// Text returns the element's own text, without the white space around its parts.
func (e *Element) Text() string {
	var text strings.Builder
	for _, word := range e.words() {
		text.WriteString(e.doc.text[word.from:word.to])
	}
	return text.String()
}

// words returns the parts of the text that are not blank.
func (e *Element) words() (words []span) {
	for _, at := range e.texts {
		part := e.doc.plain[at.from:at.to]
		from := at.to - len(strings.TrimLeft(part, blanks))
		to := at.from + len(strings.TrimRight(part, blanks))
		if from < to {
			words = append(words, span{from, to})
		}
	}
	return words
}

// SetText replaces the element's own text. The comments in it stay.
func (e *Element) SetText(value string) {
	words := e.words()
	if len(words) == 0 {
		e.fill(e.start.to, value)
		return
	}

	e.doc.replace(words[0], value)
	for _, rest := range words[1:] {
		e.doc.replace(rest, "")
	}
}

// Append adds markup as the last child. It gets a line of its own if the end tag has one.
func (e *Element) Append(markup string) {
	indent, hasOwnLine := e.doc.indentAt(e.end.from)
	if !hasOwnLine {
		e.fill(e.end.from, markup)
		return
	}

	inner := indent + usualIndent
	if len(e.children) > 0 {
		ofChild, _ := e.doc.indentAt(e.children[0].start.from)
		inner = cmp.Or(ofChild, inner)
	}

	lineStart := e.end.from - len(indent)
	lineEnd := "\n"
	if strings.HasSuffix(e.doc.text[:lineStart], "\r\n") {
		lineEnd = "\r\n"
	}
	e.fill(lineStart, inner+markup+lineEnd)
}

// fill inserts content at a position between the tags. An element like <a/> gets an end tag for that.
func (e *Element) fill(at int, content string) {
	if hasEndTag := e.end.from < e.end.to; hasEndTag {
		e.doc.replace(span{at, at}, content)
		return
	}

	tag := e.doc.text[e.start.from+len("<") : e.start.to]
	fullName := tag[:strings.IndexAny(tag, "/"+blanks)]
	e.doc.replace(span{e.start.to - len("/>"), e.start.to}, ">"+content+"</"+fullName+">")
}

// Document returns the whole document with all edits.
func (e *Element) Document() []byte {
	edits := slices.Clone(e.doc.edits)
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })

	var edited []byte
	done := 0
	for _, next := range edits {
		edited = append(edited, e.doc.text[done:next.from]...)
		edited = append(edited, next.with...)
		done = next.to
	}
	return append(edited, e.doc.text[done:]...)
}

func (d *document) replace(at span, with string) { d.edits = append(d.edits, edit{at, with}) }

// indentAt returns the white space before a position, and reports whether the line has nothing else before it.
func (d *document) indentAt(position int) (string, bool) {
	before := strings.TrimRight(d.plain[:position], " \t")
	if !strings.HasSuffix(before, "\n") {
		return "", false
	}
	return d.text[len(before):position], true
}
