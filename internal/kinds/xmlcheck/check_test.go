package xmlcheck

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
)

// examples reads a file with one Go string a line. A test in integration/gateways gives the same files to Woodstox.
func examples(t testing.TB, name string) (docs []string) {
	text, err := os.ReadFile("testdata/" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		doc, err := strconv.Unquote(strings.TrimSpace(line))
		if err != nil {
			t.Fatal(line, err)
		}
		docs = append(docs, doc)
	}
	return docs
}

func TestExamples(t *testing.T) {
	for _, name := range []string{"good", "bad"} {
		for _, doc := range examples(t, name) {
			if err := Check(strings.NewReader(doc)); (err == nil) != (name == "good") {
				t.Errorf("%q is %s: %v", doc, name, err)
			}
		}
	}
}

func TestMessagesAndLimits(t *testing.T) {
	bomb := `<!DOCTYPE a [<!ENTITY e0 "">`
	for i := range 40 {
		bomb += fmt.Sprintf(`<!ENTITY e%d "&e%d;&e%[2]d;">`, i+1, i)
	}
	for want, doc := range map[string]string{
		"XML syntax error on line 3: element <b> closed by </a>": "<a>\r\n<b>\n</a>",
		"too much text": bomb + "]><a>&e40;</a>",
		"nested":        strings.Repeat("<a>", 2*maxDepth),
		"add xmlns:p":   "<a>" + strings.Repeat("x", maxKept+1) + "<p:b/></a>",
		"<nil>":         "<" + strings.Repeat("x", maxKept+1),
	} {
		if err := Check(strings.NewReader(doc)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	if err := Check(io.MultiReader(strings.NewReader("<a>text"), iotest.ErrReader(os.ErrClosed))); !errors.Is(err, os.ErrClosed) {
		t.Errorf("a failed read: %v", err)
	}
}

// FuzzCheck requires that the check ends, and that its verdict does not depend on the size of the reads.
func FuzzCheck(f *testing.F) {
	for _, doc := range append(examples(f, "good"), examples(f, "bad")...) {
		f.Add(doc)
	}
	f.Fuzz(func(t *testing.T, doc string) {
		whole, pieces := Check(strings.NewReader(doc)), Check(iotest.OneByteReader(strings.NewReader(doc)))
		if (whole == nil) != (pieces == nil) || whole != nil && !errors.As(whole, new(*xml.SyntaxError)) {
			t.Errorf("%v, and byte by byte %v", whole, pieces)
		}
	})
}

func BenchmarkCheck(b *testing.B) {
	doc := "<api>" + strings.Repeat("\n    <property name=\"messageType\" scope=\"axis2\" value=\"application/xml\"/>", 100) + "</api>"
	b.SetBytes(int64(len(doc)))
	for b.Loop() {
		if err := Check(strings.NewReader(doc)); err != nil {
			b.Fatal(err)
		}
	}
}

// Names, values and line ends fall on the edge of the window at every offset.
func TestEdgeOfTheWindow(t *testing.T) {
	const tail = "<p:café xmlns:p='urn:x' p:name=\"a&amp;b\"><!-- - -->\n</p:café>\n"
	for shift := range len(tail) + 8 {
		lines := windowSize - shift
		doc := "<a>" + strings.Repeat("\n", lines) + tail
		if err := Check(strings.NewReader(doc + "</a>")); err != nil {
			t.Errorf("shifted by %d: %v", shift, err)
		}
		want := fmt.Sprintf("XML syntax error on line %d: element <a> closed by </b>", lines+3)
		if err := Check(strings.NewReader(doc + "</b>")); fmt.Sprint(err) != want {
			t.Errorf("shifted by %d: %v, want %s", shift, err, want)
		}
	}
}

func TestNoBeginningOfADocumentIsWhole(t *testing.T) {
	const doc = `<?xml version="1.0"?><a><b name="c"/></a>`
	for n := range len(doc) + 1 {
		if got := IsWhole(strings.NewReader(doc[:n])); got != (n == len(doc)) {
			t.Errorf("%q: %t", doc[:n], got)
		}
	}
	if IsWhole(strings.NewReader("<" + strings.Repeat("x", maxKept+1))) {
		t.Error("a document that cannot be judged is whole")
	}
}
