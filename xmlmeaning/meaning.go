package xmlmeaning

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Document is the meaning of an XML document.
type Document struct {
	content  string
	unused   []string // declared namespaces that nothing uses, sorted
	comments []string
}

// Equal reports whether two documents mean the same.
func (d Document) Equal(o Document) bool {
	return d.content == o.content && slices.Equal(d.unused, o.unused)
}

// IsReprintOf reports whether a program that has read o may print it as d. Such a program may leave
// out declarations that nothing uses.
func (d Document) IsReprintOf(o Document) bool {
	return d.content == o.content && !slices.ContainsFunc(d.unused, func(space string) bool {
		_, found := slices.BinarySearch(o.unused, space)
		return !found
	})
}

// Of reads a document to its end and returns its meaning. Equal texts mean equal documents.
func Of(r io.Reader) (string, error) {
	d, err := Parse(r)
	if len(d.unused) > 0 {
		return fmt.Sprintf("%s%q", d.content, d.unused), err
	}
	return d.content, err
}

// Parse reads a document to its end.
func Parse(r io.Reader) (Document, error) {
	d, err := Dialect{}.parse(r)
	if err != nil {
		return Document{}, fmt.Errorf("read an XML document: %w", err)
	}
	return d, nil
}

func (d Dialect) parse(r io.Reader) (Document, error) {
	doc, err := readText(r)
	if err != nil {
		return Document{}, err
	}
	decoder := xml.NewDecoder(bytes.NewReader(doc))
	p := printer{dialect: d, spaces: &namespaces{bound: map[string][]string{}, used: map[string]bool{"": true}}}
	for {
		from := decoder.InputOffset()
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return Document{content: p.out.String(), unused: p.spaces.unused(), comments: p.comments}, nil
		}
		if err != nil {
			return Document{}, err
		}
		switch t := token.(type) {
		case xml.StartElement:
			if err := normalizeValues(t.Attr, doc[from:decoder.InputOffset()]); err != nil {
				return Document{}, err
			}
			p.start(t)
		case xml.EndElement:
			p.end()
		case xml.CharData:
			p.text.Write(t)
		case xml.Comment:
			p.comments = append(p.comments, strings.TrimSpace(string(t)))
		}
	}
}

// normalizeValues turns line breaks and tabs in the attributes of a start tag into spaces (XML 1.0,
// 3.3.3), which encoding/xml does not do. It reads the tag again, because a character reference such
// as &#10; stays a line break.
func normalizeValues(attributes []xml.Attr, tag []byte) error {
	if !slices.ContainsFunc(attributes, func(a xml.Attr) bool { return strings.ContainsAny(a.Value, "\t\n") }) {
		return nil
	}
	flat := strings.NewReplacer("\r\n", " ", "\r", " ", "\n", " ", "\t", " ").Replace(string(tag))
	token, err := xml.NewDecoder(strings.NewReader(flat)).RawToken()
	if err != nil {
		return err
	}
	again, _ := token.(xml.StartElement)
	for i, a := range again.Attr {
		attributes[i].Value = a.Value
	}
	return nil
}

// printer writes the canonical form of a document.
type printer struct {
	dialect  Dialect
	out      bytes.Buffer
	text     strings.Builder // since the last tag
	spaces   *namespaces
	open     []element
	comments []string
}

// element is an open element. The numbers are offsets in printer.out.
type element struct {
	name           xml.Name
	start, nameEnd int
	children       []int // where each child element begins, if they are to be sorted
}

// maxSortedDepth bounds the work for a document, because each sorted element copies all that it contains.
const maxSortedDepth = 200

func (p *printer) start(e xml.StartElement) {
	p.endText()
	if depth := len(p.open); depth > 0 && depth < maxSortedDepth {
		if parent := &p.open[depth-1]; p.dialect.isAmong(parent.name, p.dialect.Unordered) {
			parent.children = append(parent.children, p.out.Len())
		}
	}

	start := p.out.Len()
	p.name("<", e.Name)
	p.open = append(p.open, element{name: e.Name, start: start, nameEnd: p.out.Len()})

	attributes := p.spaces.enter(e.Attr)
	slices.SortFunc(attributes, func(a, b xml.Attr) int {
		return cmp.Or(cmp.Compare(a.Name.Space, b.Name.Space), cmp.Compare(a.Name.Local, b.Name.Local))
	})
	for _, a := range attributes {
		if value, hasEffect := p.dialect.valueOf(e.Name, a); hasEffect {
			p.name(" ", a.Name)
			p.value(value, p.dialect.IsExpression == nil || p.dialect.IsExpression(e.Name.Local, a.Name.Local))
		}
	}
}

func (p *printer) end() {
	p.endText()
	p.spaces.leave()
	e := p.open[len(p.open)-1]
	p.open = p.open[:len(p.open)-1]

	if isEmpty := p.out.Len() == e.nameEnd; isEmpty && p.dialect.isAmong(e.name, p.dialect.Optional) {
		p.out.Truncate(e.start)
		return
	}
	p.sortFrom(e.children)
	p.out.WriteByte('>')
}

// sortFrom sorts the last parts of the output, which begin at some offsets.
func (p *printer) sortFrom(offsets []int) {
	var parts []string
	for _, offset := range slices.Backward(offsets) {
		parts = append(parts, string(p.out.Bytes()[offset:]))
		p.out.Truncate(offset)
	}
	slices.Sort(parts)
	p.out.WriteString(strings.Join(parts, ""))
}

func (p *printer) endText() {
	if s := strings.Trim(p.text.String(), " \t\r\n"); s != "" {
		p.value(s, p.dialect.IsExpression == nil)
	}
	p.text.Reset()
}

func (p *printer) name(before string, n xml.Name) {
	p.spaces.used[n.Space] = true
	fmt.Fprintf(&p.out, "%s%q%q", before, n.Space, n.Local)
}

func (p *printer) value(s string, mayUsePrefixes bool) {
	var spaces []string
	if mayUsePrefixes {
		spaces = p.spaces.resolve(s)
	}
	fmt.Fprintf(&p.out, "=%q%q", s, spaces)
}
