package carbon

import (
	"encoding/xml"
	"io"
	"regexp"
	"strings"
)

// values are the simple settings of a file, by their full names.
type values map[string]string

// xmlValues returns the text of each element by its path below the root, like Ports/Offset.
// An element with the attribute name is written like parameter[port]. The first of equal paths counts.
// Of a damaged file it returns what comes before the damage.
func xmlValues(text string) values {
	decoder := xml.NewDecoder(strings.NewReader(strings.ToValidUTF8(text, "?"))) // the names and values of interest are ASCII
	decoder.Strict = false
	decoder.CharsetReader = func(_ string, input io.Reader) (io.Reader, error) { return input, nil }

	found := values{}
	var open []string
	var content strings.Builder
	for {
		token, err := decoder.Token()
		if err != nil {
			return found
		}

		switch token := token.(type) {
		case xml.StartElement:
			open = append(open, stepOf(token))
			content.Reset()
		case xml.CharData:
			content.Write(token)
		case xml.EndElement:
			path := strings.Join(open[1:], "/")
			if _, known := found[path]; !known {
				found[path] = strings.TrimSpace(content.String())
			}
			open = open[:len(open)-1]
			content.Reset()
		}
	}
}

func stepOf(e xml.StartElement) string {
	for _, attribute := range e.Attr {
		if attribute.Name.Local == "name" {
			return e.Name.Local + "[" + attribute.Value + "]"
		}
	}
	return e.Name.Local
}

var (
	// tomlAside matches a string or a comment. One pattern has both, because each can contain the other's marks.
	tomlAside = regexp.MustCompile(`(?s:""".*?"""|'''.*?''')|"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|#.*`)
	tomlTable = regexp.MustCompile(`^\[\[?([^\[\],=]+)\]\]?$`)
	keyMarks  = strings.NewReplacer(`"`, "", "'", "", " ", "", "\t", "")
)

// tomlValues returns each value that has a line of its own, by its dotted name without quotation marks.
// A table has an empty value.
func tomlValues(text string) values {
	text = tomlAside.ReplaceAllStringFunc(text, func(aside string) string {
		if strings.HasPrefix(aside, "#") || strings.Contains(aside, "\n") {
			return ""
		}
		return aside
	})

	found := values{}
	prefix := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if table := keyMarks.Replace(firstGroup(tomlTable, line)); table != "" {
			found[table] = ""
			prefix = table + "."
		} else if key, value, ok := strings.Cut(line, "="); ok {
			found[prefix+keyMarks.Replace(key)] = strings.Trim(value, " \t\"'")
		}
	}
	return found
}
