package gateways

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/integration/gateways/synapse"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
)

// controlInDeclaration matches a mistake that XML forbids and the check refuses. Woodstox reads the character as a space.
var controlInDeclaration = regexp.MustCompile(`(^<\?xml[^>]*|<!ENTITY ?)\x01`)

// TestXMLCheckAgreesWithWoodstox gives the same documents to the check and to the parser of Synapse.
func TestXMLCheckAgreesWithWoodstox(t *testing.T) {
	s, docs := fetchSynapse(t), xmlDocuments(t)
	var in strings.Builder
	for _, doc := range docs {
		fmt.Fprintln(&in, base64.StdEncoding.EncodeToString([]byte(doc)))
	}
	java := exec.CommandContext(t.Context(), s.java, "-cp", s.out+"/lib/*", "testdata/Verdicts.java")
	java.Stdin, java.Stderr = strings.NewReader(in.String()), os.Stderr
	out, err := java.Output()
	verdicts := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(verdicts) != len(docs) {
		t.Fatalf("%d verdicts on %d documents: %v", len(verdicts), len(docs), err)
	}
	passed := 0
	for i, doc := range docs {
		if controlInDeclaration.MatchString(doc) {
			continue
		}
		if err := xmlcheck.Check(strings.NewReader(doc)); (err == nil) != (verdicts[i] == "ok") {
			t.Errorf("%.300q: the check says %v, and Woodstox %s", doc, err, verdicts[i])
		} else if err == nil {
			passed++
		}
	}
	t.Logf("both pass %d of %d documents", passed, len(docs))
}

// xmlDocuments returns the examples of package xmlcheck, a document for each name of an encoding, some at the limits, and typos.
func xmlDocuments(t *testing.T) (docs []string) {
	read := func(name string) string {
		text, err := os.ReadFile("../../internal/kinds/xmlcheck/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for line := range strings.Lines(read("testdata/good.txt") + read("testdata/bad.txt")) {
		doc, err := strconv.Unquote(strings.TrimSpace(line))
		if err != nil {
			t.Fatal(line, err)
		}
		docs = append(docs, doc)
	}
	for name := range strings.FieldsSeq(read("charsets.txt")) {
		docs = append(docs, `<?xml version="1.0" encoding="`+strings.ToUpper(name)+`"?><a/>`)
	}
	for _, n := range []int{1000, 1001, 1021, 1022} {
		var attributes strings.Builder
		for i := range n {
			fmt.Fprintf(&attributes, " b%d=''", i)
		}
		docs = append(docs, strings.Repeat("<a>", n)+strings.Repeat("</a>", n), "<a"+attributes.String()+"/>")
	}
	const body = `<!-- c --><a xmlns:s="v"><s:b s:c='&lt;' c="&#x41;">t&amp;&#65;<![CDATA[<&]]></s:b><?p q?></a> `
	for _, doc := range []string{
		synapse.API("shop", synapse.Answer(1)), body, `<?xml version="1.1"?>` + body,
		`<?xml version="1.0" encoding="UTF-8" standalone="no"?><a/>`,
		`<!DOCTYPE a [<!ENTITY e "x"><!ENTITY f "<b>&e;</b>">]><a b="&e;">&f;</a>`,
	} {
		docs = append(docs, typos(doc)...)
	}
	return docs
}

// typos returns a document cut off at each place, without each byte, and with insertions at each place.
func typos(doc string) (docs []string) {
	insertions := append(strings.Split("<>&\"'/=:;!?-[]#% \nx1é“\u00a0\x01", ""), "\xe4", "]]>", "<b/>", "<!---->", "&#0;")
	for i := range len(doc) {
		docs = append(docs, doc[:i], doc[:i]+doc[i+1:])
		for _, text := range insertions {
			docs = append(docs, doc[:i]+text+doc[i:])
		}
	}
	return docs
}
