package xmlmeaning

import (
	"encoding/xml"
	"regexp"
	"slices"
	"strings"
)

// prefixInValue matches what may be the prefix of a qualified name in a value or a text.
var prefixInValue = regexp.MustCompile(`[\pL_][\pL\pN_.-]*:`)

// namespaces tracks the namespace declarations while a document is read.
type namespaces struct {
	bound map[string][]string // the namespaces of each prefix, innermost last
	open  [][]string          // the prefixes that each open element declares
	used  map[string]bool     // has each declared or used namespace
}

// enter takes the declarations of an element, and returns its other attributes.
func (n *namespaces) enter(attributes []xml.Attr) (others []xml.Attr) {
	var prefixes []string
	for _, a := range attributes {
		switch {
		case a.Name.Space == "xmlns":
			prefixes = append(prefixes, a.Name.Local)
			n.bound[a.Name.Local] = append(n.bound[a.Name.Local], a.Value)
		case a.Name != xml.Name{Local: "xmlns"}:
			others = append(others, a)
			continue
		}
		if _, known := n.used[a.Value]; !known {
			n.used[a.Value] = false
		}
	}
	n.open = append(n.open, prefixes)
	return others
}

// leave ends the declarations of the innermost element.
func (n *namespaces) leave() {
	last := len(n.open) - 1
	for _, prefix := range n.open[last] {
		n.bound[prefix] = n.bound[prefix][:len(n.bound[prefix])-1]
	}
	n.open = n.open[:last]
}

// resolve returns the namespaces of the declared prefixes in a value, in their order there.
func (n *namespaces) resolve(value string) (spaces []string) {
	if !strings.Contains(value, ":") {
		return nil
	}
	for _, prefix := range prefixInValue.FindAllString(value, -1) {
		if all := n.bound[strings.TrimSuffix(prefix, ":")]; len(all) > 0 {
			space := all[len(all)-1]
			n.used[space] = true
			spaces = append(spaces, space)
		}
	}
	return spaces
}

// unused returns, sorted, the declared namespaces that no name and no value uses.
func (n *namespaces) unused() (spaces []string) {
	for space, used := range n.used {
		if !used {
			spaces = append(spaces, space)
		}
	}
	slices.Sort(spaces)
	return spaces
}
