package provides

import (
	"cmp"
	"encoding/xml"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
)

// This file reads one XML document.

// Namespace is that of Synapse's files.
const Namespace = "http://ws.apache.org/ns/synapse"

// MaxDocument is how many bytes of one document are read.
const MaxDocument = 4 << 20

// NewDecoder returns a lenient reader of a document in any encoding that the check accepts.
func NewDecoder(document io.Reader) *xml.Decoder {
	return xmlcheck.NewDecoder(io.LimitReader(document, MaxDocument))
}

// Root returns the first element of a document, or the zero value.
func Root(document io.Reader) xml.StartElement {
	d := NewDecoder(document)
	for {
		token, err := d.Token()
		if err != nil {
			return xml.StartElement{}
		}
		if element, ok := token.(xml.StartElement); ok {
			return element
		}
	}
}

// Attribute returns the value of an attribute without a prefix, or "".
func Attribute(element xml.StartElement, name string) string {
	a, _ := lists.Find(element.Attr, func(a xml.Attr) bool { return a.Name == xml.Name{Local: name} })
	return a.Value
}

// ServiceIn returns the service of some kind that a root element states. Its name may be empty.
func ServiceIn(kind string, root xml.StartElement) Service {
	s := Service{Kind: kind, Name: cmp.Or(Attribute(root, "name"), Attribute(root, "key"))}
	if kind == APIs {
		s.Version = Attribute(root, "version")
		s.Context = Attribute(root, "context")
	}
	return s
}

// Names has the parts that a file defines, and those that it names. It can be stored as JSON.
type Names struct {
	Defined []string `json:"-"`
	Used    []string `json:"used,omitempty"`
	// Called has those of Used that only a file can define. Others may be properties of a message, or resources of the registry.
	Called []string `json:"-"`
}

// ReadDocument returns the root element of a document, and the names in it up to its first mistake.
func ReadDocument(document io.Reader) (root xml.StartElement, n Names) {
	decoder := NewDecoder(document)
	depth, definingDepth := 0, 1
	hasName := false // the text of the open element is a name

	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		switch token := token.(type) {
		case xml.StartElement:
			depth++
			if depth == 1 {
				root = token
			}
			if depth == 1 && token.Name.Local == "definitions" { // synapse.xml may have artifacts of its own
				definingDepth = 2
			}
			if token.Name.Space == Namespace {
				n.addElement(token, depth == definingDepth)
			}
			if token.Name.Local == "property" && Attribute(token, "name") == "sequenceName" { // a task has its own namespace
				n.addKey(Attribute(token, "value"))
			}
			hasName = token.Name.Local == "parameter" && slices.Contains(namingParameters, Attribute(token, "name"))
		case xml.CharData:
			if hasName {
				n.addKey(strings.TrimSpace(string(token)))
			}
		case xml.EndElement:
			depth--
			hasName = false
		}
	}

	n.sort()
	return root, n
}

func (n *Names) add(other Names) {
	n.Defined = append(n.Defined, other.Defined...)
	n.Used = append(n.Used, other.Used...)
	n.Called = append(n.Called, other.Called...)
}

func (n *Names) sort() {
	slices.Sort(n.Used)
	n.Used = slices.Compact(n.Used)

	slices.Sort(n.Called)
	n.Called = slices.Compact(n.Called)
}

// addKey notes the value of an attribute or a parameter that names a part.
func (n *Names) addKey(key string) {
	n.Used = append(n.Used, key)

	isComputedOrInRegistry := strings.ContainsAny(key, "{$:/")
	isBuiltIn := key == "main" || key == "fault"
	if key != "" && !isComputedOrInRegistry && !isBuiltIn {
		n.Called = append(n.Called, key)
	}
}

// definingAttributes has the attribute with the name of each element that defines one.
var definingAttributes = map[string]string{"endpoint": "name", "sequence": "name", "template": "name", "localEntry": "key"}

// namingAttributes name an artifact on any element. The target of a call-template does so, too.
var namingAttributes = []string{
	"key", "configKey", "endpoint", "endpointKey", "targetEndpoint", "template",
	"sequence", "sequenceName", "inSequence", "outSequence", "faultSequence", "onError", "onAccept", "onReject", "receive",
}

// namingParameters are those of a message processor whose text names an artifact.
var namingParameters = []string{
	"sequence", "target.endpoint",
	"message.processor.reply.sequence", "message.processor.fault.sequence", "message.processor.deactivate.sequence",
}

// propertyCall matches an expression that may read a local entry.
var propertyCall = regexp.MustCompile(`get-property\(\s*['"]([^'"]+)['"]\s*\)`)

func (n *Names) addElement(element xml.StartElement, mayDefine bool) {
	for _, a := range element.Attr {
		isTemplateCall := element.Name.Local == "call-template" && a.Name.Local == "target"
		switch {
		case mayDefine && a.Name.Local == definingAttributes[element.Name.Local]:
			n.Defined = append(n.Defined, a.Value)
		case isTemplateCall, slices.Contains(namingAttributes, a.Name.Local):
			n.addKey(a.Value)
		case strings.Contains(a.Value, "get-property"):
			for _, call := range propertyCall.FindAllStringSubmatch(a.Value, -1) {
				n.Used = append(n.Used, call[1])
			}
		}
	}
}
