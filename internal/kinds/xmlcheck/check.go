package xmlcheck

import (
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"
)

// These are the limits of Woodstox.
const (
	maxDepth      = 1000
	maxAttributes = 1021 // it compares with 1000 only when its array grows
)

const (
	xmlNamespace   = "http://www.w3.org/XML/1998/namespace"
	xmlnsNamespace = "http://www.w3.org/2000/xmlns/"
)

// parser has a method for each construct. The caller of most methods has consumed the characters that announce it.
type parser struct {
	scanner
	dtd
	namespaces map[string]string // by prefix
	depth      int
	names      []string // of the attributes of the current start tag
}

// Check returns an *xml.SyntaxError for the first mistake of a document, or the error of the reader.
func Check(doc io.Reader) error {
	err := parse(doc)
	if errors.Is(err, errUnjudged) {
		return nil
	}
	return err
}

// IsWhole reports whether a document was read to its end without a mistake. Unlike Check, it passes none that it cannot judge.
func IsWhole(doc io.Reader) bool { return parse(doc) == nil }

func parse(doc io.Reader) error {
	p := parser{scanner: scanner{in: input{source: doc}}, namespaces: map[string]string{"xml": xmlNamespace}}
	p.declaration()
	p.misc()
	if p.take("<!DOCTYPE") {
		p.doctype()
		p.misc()
	}
	if !p.more() {
		p.fail("there is no element")
	}
	if p.take("<") {
		p.element()
	}
	p.misc()
	if p.at("<") {
		p.fail("there is a second root element, or other markup after the first")
	} else if p.more() {
		p.fail("there is text outside of the root element")
	}
	return p.err
}

// misc consumes white space, comments and processing instructions.
func (p *parser) misc() {
	for p.space(); p.remark(); {
		p.space()
	}
}

// remark consumes a comment or a processing instruction, and reports whether there was one.
func (p *parser) remark() bool {
	switch {
	case p.take("<!--"):
		p.skipPast("--")
		p.require(p.take(">"), "> after -- in a comment")
	case p.take("<?"):
		if strings.EqualFold(p.name(), "xml") {
			p.fail("<?xml …?> is allowed only at the very start of the file, and in lower case")
		}
		p.require(p.space() || p.at("?>"), "a space")
		p.skipPast("?>")
	default:
		return false
	}
	return true
}

func (p *parser) element() {
	kept := p.kept
	start := p.position()
	p.depth++
	if p.depth > maxDepth {
		p.fail("elements are nested more than %d deep", maxDepth)
	}
	name := p.qualifiedName()
	outer := p.attributes(name)
	if !p.take("/>") {
		p.expect(">")
		p.content()
		if !p.take("</") {
			p.fail("unexpected EOF: element <%.80s> of line %d is not closed", name, start.line())
		}
		if end := p.qualifiedName(); end != name {
			p.fail("element <%.80s> closed by </%.80s>", name, end)
		}
		p.space()
		p.expect(">")
	}

	if outer != nil {
		p.unbind(outer)
	}
	p.kept = kept
	p.depth--
}

// attributes consumes those of a start tag. It returns the earlier namespaces of the prefixes that they declare.
func (p *parser) attributes(element string) (outer map[string]string) {
	p.names = p.names[:0]
	for spaced := p.space(); p.err == nil && !p.at(">") && !p.at("/>"); spaced = p.space() {
		p.require(spaced, "a space, > or />")
		name := p.qualifiedName()
		quote := p.valueStart()

		if name == "xmlns" || strings.HasPrefix(name, "xmlns:") {
			var value strings.Builder
			p.value(quote, &value)
			if outer == nil {
				outer = map[string]string{}
			}
			_, prefix, _ := strings.Cut(name, ":")
			p.bind(strings.Clone(prefix), value.String(), outer)
			continue
		}

		p.value(quote, nil)
		p.names = append(p.names, name)
		if len(p.names) > maxAttributes {
			p.fail("an element has more than %d attributes", maxAttributes)
		}
	}

	p.resolve(element)
	p.refuseRepeated(p.names)
	return outer
}

// valueStart consumes what stands between the name and the value of an attribute, and returns the quotation mark.
func (p *parser) valueStart() (quote string) {
	if strings.HasPrefix(p.in.window, `="`) {
		p.discard(len(`="`))
		return `"`
	}
	p.space()
	p.expect("=")
	p.space()
	return p.quote()
}

// refuseRepeated fails if two attributes have the same name in the same namespace.
// A list is faster than a map for the few that are usual, and maxAttributes bounds it.
func (p *parser) refuseRepeated(names []string) {
	seen := make([]xml.Name, 0, 8)
	for _, name := range names {
		full := p.resolve(name)
		if slices.Contains(seen, full) {
			p.fail("the attribute %.80s is repeated", name)
		}
		seen = append(seen, full)
	}
}

// unbind gives prefixes their earlier namespaces back.
func (p *parser) unbind(outer map[string]string) {
	for prefix, namespace := range outer {
		if namespace == "" {
			delete(p.namespaces, prefix)
		} else {
			p.namespaces[prefix] = namespace
		}
	}
}

// bind declares a prefix, and notes its earlier namespace in outer.
func (p *parser) bind(prefix, namespace string, outer map[string]string) {
	switch _, repeated := outer[prefix]; {
	case repeated:
		p.fail("the attribute %.80s is repeated", strings.TrimSuffix("xmlns:"+prefix, ":"))
	case prefix == "xmlns", namespace == xmlnsNamespace, (prefix == "xml") != (namespace == xmlNamespace):
		p.fail("the prefixes xml and xmlns and their namespaces are reserved")
	case prefix != "" && namespace == "" && !p.xml11:
		p.fail("xmlns:%.80s is empty", prefix)
	}
	outer[prefix], p.namespaces[prefix] = p.namespaces[prefix], namespace
}

// resolve replaces the prefix of a name by its namespace.
func (p *parser) resolve(name string) xml.Name {
	if strings.IndexByte(name, ':') < 0 {
		return xml.Name{Local: name}
	}
	prefix, local, _ := strings.Cut(name, ":")
	if namespace := p.namespaces[prefix]; namespace != "" {
		return xml.Name{Space: namespace, Local: local}
	}
	if !p.incomplete && !p.defaulted[prefix] {
		p.fail("the prefix of %.80s is not declared: add xmlns:%.80s", name, prefix)
	}
	return xml.Name{Local: name}
}

// value consumes the value of an attribute up to a quotation mark, or with "" all of an entity. text may be nil.
func (p *parser) value(quote string, text *strings.Builder) {
	for {
		plain := p.run(valueBytes)
		if text != nil {
			text.WriteString(plain)
			p.count(len(plain))
		}
		if quote == "" && !p.more() || quote != "" && !p.until(quote) {
			return
		}

		switch r := p.next(); {
		case r == '<':
			p.fail("the value of an attribute contains <: write &lt;, or add the missing quotation mark")
		case r != '&':
			p.keep(text, r)
		case p.take("#"):
			p.keep(text, p.characterReference())
		default:
			name := p.entityName()
			if p.entities[name].external {
				p.fail("the value of an attribute contains the external entity %.80s", name)
			}
			if !p.expand(name, func() { p.value("", text) }) {
				for _, r := range "&" + name {
					p.keep(text, r)
				}
			}
		}
	}
}

// content consumes everything up to an end tag, or to the end of the input.
func (p *parser) content() {
	for kept := p.kept; ; p.kept = kept {
		p.run(textBytes)
		if next := p.ahead(2); len(next) >= 2 && next[0] == '<' && nameBytes[next[1]] { // the most frequent case first
			p.discard(1)
			p.element()
			continue
		}

		switch r, _ := p.peek(); {
		case r == eof, r == '<' && p.at("</"):
			return
		case r == ']' && p.at("]]>"):
			p.fail("]]> is outside of a CDATA section")
		case r != '<' && r != '&':
			p.next()
		case p.take("&#"):
			p.characterReference()
		case p.take("&"):
			p.expand(p.entityName(), p.content)
		case p.take("<![CDATA["):
			p.skipPast("]]>")
		case !p.remark():
			p.expect("<")
			p.element()
		}
	}
}
