package wso2

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
	"github.com/gatesync/gatesync/manifest"
)

// When a gateway first loads a tenant, two parts of the product race, even on one machine. Synapse writes a main and
// a fault sequence that do little but log. API Manager copies its own ones, unless the tenant has copiedSign already.
// So a placeholder that comes last stays, and requests for unknown paths then get no answer.
const (
	copiedSign         = "_auth_failure_handler_.xml"
	maxPlaceholderSize = 512
	// raceTime is how long a placeholder may still be replaced by the product.
	raceTime = 5 * time.Second
)

var _ kind.LeavesPlaceholders = Gateway{}

var mandatorySequence = regexp.MustCompile(`^\d+/synapse-configs/default/sequences/(main|fault)\.xml$`)

// Placeholders returns the sequences in a tree of tenants that Synapse has written over those of API Manager.
func (Gateway) Placeholders(t kind.CommittedTree, now time.Time) (found []kind.Placeholder, final bool) {
	final = true
	for p, n := range t.Files.All {
		if p[0] > '9' { // the tenants' numbers come first
			break
		}
		small := n.Entry.Kind == manifest.File && n.Entry.Size <= maxPlaceholderSize
		if !small || !mandatorySequence.MatchString(string(p)) {
			continue
		}
		if !t.Files.Entry(p.Dir().Join(copiedSign)).IsLeaf() {
			continue
		}

		raceEnded := now.Sub(time.Unix(0, n.Entry.MTime)).Abs() > raceTime
		content, err := t.Read(n.Entry.Digest)
		switch {
		case err != nil, !raceEnded: // missing content has its own finding
			final = false
		case isPlaceholder(content):
			remedy := "sudo cp " + stockSequence(p, t.Link, t.Path) + " " + text.Quote(filepath.Join(t.Path, string(p)))
			found = append(found, kind.Placeholder{Path: p, Remedy: remedy})
		}
	}
	return found, final
}

// placeholderShapes has the elements of each placeholder, in the order of the document.
var placeholderShapes = []string{"sequence log", "sequence log drop", "sequence in log out send"}

// isPlaceholder reports whether a sequence is one that Synapse makes up. A comment shows that a person wants it.
func isPlaceholder(content []byte) bool {
	var elements []string
	decoder := xmlcheck.NewDecoder(bytes.NewReader(content))
	for {
		token, err := decoder.Token()
		if err != nil {
			return errors.Is(err, io.EOF) && slices.Contains(placeholderShapes, strings.Join(elements, " "))
		}
		switch token := token.(type) {
		case xml.Comment:
			return false
		case xml.StartElement:
			elements = append(elements, token.Name.Local)
		}
	}
}

// stockSequence returns where the product keeps the original of a tenant's sequence, as a word for the shell.
// paths lead to the tree of the tenants.
func stockSequence(p manifest.Path, paths ...string) string {
	file := filepath.Join("repository/resources/apim-synapse-config", p.Base())
	for _, tenants := range paths {
		if home, ok := strings.CutSuffix(tenants, "/"+carbon.TenantsDir); ok {
			return text.Quote(filepath.Join(home, file))
		}
	}
	return `"$CARBON_HOME"/` + text.Quote(file)
}
