package xmlmeaning

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
)

const api = `<api xmlns="http://ws.apache.org/ns/synapse" name="orders" context="/orders"><resource methods="GET">text</resource></api>`

func TestOf(t *testing.T) {
	want, err := Of(strings.NewReader(api))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		doc  string
		same bool
	}{
		"printed anew": {`<?xml version="1.0" encoding="UTF-8"?>
<!-- by the gateway -->
<syn:api xmlns:syn="http://ws.apache.org/ns/synapse" context="/orders" name="orders">
    <syn:resource methods="GET">
        text
    </syn:resource>
</syn:api>
`, true},
		"another charset":    {`<?xml version="1.0" encoding="ISO-8859-1"?>` + api, true},
		"another value":      {strings.Replace(api, "GET", "PUT", 1), false},
		"another text":       {strings.Replace(api, "text", "texts", 1), false},
		"another name space": {strings.Replace(api, "ns/synapse", "ns/other", 1), false},
		"another element":    {strings.Replace(api, "</api>", "<resource/></api>", 1), false},
		"text in another place": {
			strings.Replace(api, ">text</resource>", "></resource>text", 1), false,
		},
	} {
		got, err := Of(strings.NewReader(c.doc))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if (got == want) != c.same {
			t.Errorf("%s: the same is %v, want %v\n%s\n%s", name, !c.same, c.same, want, got)
		}
	}
	for _, broken := range []string{"<api>", "<api></other>", `<?xml version="1.0" encoding="no-such"?><api/>`} {
		if _, err := Of(strings.NewReader(broken)); err == nil {
			t.Errorf("%q has a meaning", broken)
		}
	}
}

func utf16Of(doc string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(doc)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestDocumentsAreReadAsByAParser(t *testing.T) {
	const (
		plain    = `<a b="é">ü</a>`
		declared = `<?xml version="1.0" encoding="UTF-16"?>` + plain
		xpath    = `<a xmlns:m="urn:1"><b xpath="//m:c"/></a>`
	)
	for name, c := range map[string]struct {
		read, printed  string
		equal, reprint bool
	}{
		"byte-order mark":            {"\ufeff" + plain, plain, true, true},
		"UTF-16, little-endian":      {utf16Of("\ufeff"+declared, binary.LittleEndian), plain, true, true},
		"UTF-16, big-endian":         {utf16Of("\ufeff"+plain, binary.BigEndian), plain, true, true},
		"UTF-16 without a mark":      {utf16Of(declared, binary.BigEndian), plain, true, true},
		"Latin-1":                    {"<?xml version='1.0' encoding='ISO-8859-1'?><a b='\xe9'>\xfc</a>", plain, true, true},
		"line breaks in a value":     {"<a><b\nc='1\r\n\t2\n3\r4'/></a>", `<a><b c="1  2 3 4"/></a>`, true, true},
		"escaped line break":         {`<a b="1&#10;2"/>`, `<a b="1 2"/>`, false, false},
		"both kinds of line break":   {"<a b='1&#10;2\n3'/>", `<a b="1&#xA;2 3"/>`, true, true},
		"no-break space":             {"<a>x\u00a0</a>", "<a>x</a>", false, false},
		"declaration moved":          {xpath, `<a><b xmlns:m="urn:1" xpath="//m:c"/></a>`, true, true},
		"declaration changed":        {xpath, `<a xmlns:m="urn:2"><b xpath="//m:c"/></a>`, false, false},
		"declaration removed":        {xpath, `<a><b xpath="//m:c"/></a>`, false, false},
		"declaration out of scope":   {`<a><c/><b xmlns:m="urn:1">m:c</b></a>`, `<a><c xmlns:m="urn:1"/><b>m:c</b></a>`, false, false},
		"declarations exchanged":     {`<a xmlns:m="1" xmlns:n="2">m:c n:c</a>`, `<a xmlns:m="2" xmlns:n="1">m:c n:c</a>`, false, false},
		"unused declaration changed": {`<a xmlns:m="urn:1"/>`, `<a xmlns:m="urn:2"/>`, false, false},
		"unused declaration dropped": {`<a xmlns:m="urn:1"/>`, `<a/>`, false, true},
	} {
		read, err := Parse(strings.NewReader(c.read))
		printed, printedErr := Parse(strings.NewReader(c.printed))
		if err = errors.Join(err, printedErr); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if equal, reprint := printed.Equal(read), printed.IsReprintOf(read); equal != c.equal || reprint != c.reprint {
			t.Errorf("%s: equal %v, reprint %v; want %v, %v", name, equal, reprint, c.equal, c.reprint)
		}
		a, _ := Of(strings.NewReader(c.read))
		b, _ := Of(strings.NewReader(c.printed))
		if (a == b) != c.equal {
			t.Errorf("%s: Of returns %s and %s", name, a, b)
		}
	}
}

func FuzzOf(f *testing.F) {
	f.Add(api)
	f.Add("<a xmlns:m='1' b='m:c\n'/>")
	f.Add("<a><![CDATA[x]]></a>")
	f.Fuzz(func(t *testing.T, doc string) {
		once, err := Of(strings.NewReader(doc))
		if err != nil {
			return
		}
		if again, err := Of(strings.NewReader(doc)); err != nil || again != once {
			t.Errorf("%q: %q, then %q, %v", doc, once, again, err)
		}
	})
}
