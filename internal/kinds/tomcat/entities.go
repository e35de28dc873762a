package tomcat

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
)

// This file puts the XML entities of server.xml in their places. Operators use them to keep Hosts and Contexts in other files.

var (
	xmlComment        = regexp.MustCompile(`(?s)<!--.*?-->`)
	entityDeclaration = regexp.MustCompile(`<!ENTITY\s+([^\s%]+)\s+(SYSTEM\s+)?("[^"]*"|'[^']*')\s*>`)
	entityReference   = regexp.MustCompile(`&[^\s&;]+;`)
)

// entity is a declaration in the DOCTYPE.
type entity struct {
	value  string
	isFile bool // the value is the address of a file
}

// inclusion replaces the references of one server.xml.
type inclusion struct {
	file     string
	values   variables
	entities map[string]entity
	// unread says why some entities are left out.
	unread []error
}

// parseWithEntities reads the content of a server.xml as Tomcat does.
func parseWithEntities(file string, serverXML []byte, values variables) (serverConf, error) {
	in := inclusion{file: file, values: values, entities: map[string]entity{}}
	text := textWithoutComments(serverXML)
	for _, match := range slices.Backward(entityDeclaration.FindAllStringSubmatch(text, -1)) { // the first of a name counts
		name, keyword, quoted := match[1], match[2], match[3]
		in.entities[name] = entity{value: quoted[1 : len(quoted)-1], isFile: keyword != ""}
	}
	if len(in.entities) == 0 {
		return parse(serverXML, values)
	}

	whole := in.expand(entityDeclaration.ReplaceAllString(text, ""), nil)
	conf, err := parse([]byte(whole), values)
	if err != nil && len(in.unread) > 0 {
		return conf, in.unread[0]
	}
	conf.unread = in.unread
	return conf, err
}

func textWithoutComments(document []byte) string {
	decoded, _ := xmlcheck.Text(bytes.NewReader(document))
	text, _ := io.ReadAll(decoded) // the parser reports a missing end
	return xmlComment.ReplaceAllString(string(text), "")
}

// expand replaces the references in a text, which lies within some entities.
func (in *inclusion) expand(text string, within []string) string {
	return entityReference.ReplaceAllStringFunc(text, func(reference string) string {
		name := strings.Trim(reference, "&;")
		e, isDeclared := in.entities[name]
		if !isDeclared || slices.Contains(within, name) {
			return reference
		}

		content, err := in.contentOf(e)
		if err != nil {
			in.unread = append(in.unread, fmt.Errorf("the XML entity %s of %s: %w", name, in.file, err))
		}
		return in.expand(content, append(slices.Clip(within), name))
	})
}

func (in *inclusion) contentOf(e entity) (string, error) {
	if !e.isFile {
		return e.value, nil
	}

	path := strings.TrimPrefix(in.values.expand(e.value), "file:")
	content, err := os.ReadFile(system.Absolute(filepath.Dir(in.file), path))
	return textWithoutComments(content), err
}
