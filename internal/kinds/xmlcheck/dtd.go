package xmlcheck

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// These limits refuse a document that would exhaust the gateway's memory.
const (
	maxEntityDepth   = 500
	maxExpansions    = 100_000
	maxExpandedBytes = 16 << 20
)

// dtd has what the document type declares.
type dtd struct {
	entities   map[string]entity // the name of a parameter entity begins with %
	defaulted  map[string]bool   // prefixes that an attribute list may declare
	incomplete bool              // a part is external, and may declare anything

	expansions, expandedBytes int
}

type entity struct {
	text               string
	external, unparsed bool
}

func (p *parser) doctype() {
	p.entities, p.defaulted = map[string]entity{}, map[string]bool{}
	p.require(p.space(), "a space")
	p.qualifiedName()
	p.space()
	p.incomplete = p.externalID()
	p.space()
	if p.take("[") {
		p.declarations()
		p.expect("]")
		p.space()
	}
	p.expect(">")
}

// externalID consumes the address of a DTD or an entity, and reports whether there was one.
func (p *parser) externalID() bool {
	if p.take("PUBLIC") {
		p.require(p.space(), "a space")
		p.skipPast(p.quote())
	} else if !p.take("SYSTEM") {
		return false
	}
	p.require(p.space(), "a space")
	p.skipPast(p.quote())
	return true
}

func (p *parser) declarations() {
	for p.misc(); p.more() && !p.at("]"); p.misc() {
		switch {
		case p.take("%"):
			if name := "%" + p.entityName(); p.entities[name].text == "" {
				p.incomplete = true
			} else {
				p.expand(name, p.declarations)
			}
		case p.take("<!ENTITY"):
			p.entityDeclaration()
		default:
			p.require(p.take("<!ELEMENT") || p.take("<!ATTLIST") || p.take("<!NOTATION"), "a declaration")
			p.skipDeclaration()
		}
	}
}

// skipDeclaration does not judge the grammar of a declaration.
func (p *parser) skipDeclaration() {
	for p.until(">") {
		switch {
		case p.atQuote():
			p.skipPast(p.quote())
		case p.take("xmlns:"):
			p.defaulted[p.word()] = true
		default:
			p.require(!p.at("<") && !p.at("]"), ">")
			p.next()
		}
	}
}

func (p *parser) entityDeclaration() {
	name := ""
	p.require(p.space(), "a space")
	if p.take("%") {
		name = "%"
		p.require(p.space(), "a space")
	}
	name += p.name()
	p.require(p.space(), "a space")
	e := entity{external: p.externalID()}
	if !e.external {
		e.text = p.entityValue()
	} else if e.unparsed = p.space() && p.take("NDATA"); e.unparsed {
		p.space()
		p.name()
	}
	p.space()
	p.expect(">")
	if _, declared := p.entities[name]; !declared {
		p.entities[name] = e
	}
}

func (p *parser) entityValue() string {
	var text strings.Builder
	for quote := p.quote(); p.until(quote); {
		switch {
		case p.take("&#"):
			p.keep(&text, p.characterReference())
		case p.take("&"):
			text.WriteString("&" + p.entityName() + ";")
		case p.at("%"):
			p.fail("the value of an entity contains %%: write &#37;")
		default:
			p.keep(&text, p.next())
		}
	}
	return text.String()
}

func (p *parser) characterReference() rune {
	base := 10
	if p.take("x") {
		base = 16
	}
	n, err := strconv.ParseInt(p.word(), base, 32)
	r := rune(n)
	if err != nil || !utf8.ValidRune(r) || r == 0 || r == 0xfffe || r == 0xffff || r < ' ' && !isSpace(r) && !p.xml11 {
		p.fail("&# is not followed by the number of an allowed character")
	}
	p.expect(";")
	return r
}

func (p *parser) entityName() string {
	name := p.word()
	if name == "" || !p.isName(name) || !p.take(";") {
		p.fail("&%.80s is no entity: write &amp; for &", name)
	}
	return name
}

// expand calls read while the input is the text of an entity, and reports whether it has.
func (p *parser) expand(name string, read func()) bool {
	switch e, declared := p.entities[name]; {
	case slices.Contains([]string{"lt", "gt", "amp", "apos", "quot"}, name):
	case !declared && !p.incomplete, e.unparsed:
		p.fail("the entity %.80s is not declared as text", name)
	case !declared, e.external:
	case slices.Contains(p.expanding, name):
		p.fail("the entity %.80s contains itself", name)
	case len(p.expanding) >= maxEntityDepth, p.expansions >= maxExpansions, p.expandedBytes > maxExpandedBytes:
		p.fail("the entities expand to too much text")
	default:
		p.readEntity(name, e.text, read)
		return true
	}
	return false
}

// readEntity calls read while the input is the text of an entity.
func (p *parser) readEntity(name, text string, read func()) {
	p.expansions++
	p.expandedBytes += len(text)

	outer := p.in
	p.reference = p.position()
	p.in = textInput(text)
	p.expanding = append(p.expanding, name)

	read()
	if p.more() {
		p.fail("the entity %.80s closes something that it has not opened", name)
	}

	p.in = outer
	p.expanding = p.expanding[:len(p.expanding)-1]
}
