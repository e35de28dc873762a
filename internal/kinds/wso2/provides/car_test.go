package provides

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
	"github.com/gatesync/gatesync/internal/testbed/apim"
)

func read(t *testing.T, content string) *CAR {
	t.Helper()
	car, err := ReadCAR(strings.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}
	return car
}

func TestTheServicesOfACAR(t *testing.T) {
	artifacts := [][3]string{
		{"a", "synapse/api", `<api name="Orders" context="/orders" version="v1"/>`},
		{"d", "service/dataservice", `<data name="Stock"/>`},
		{"s", "datasource/datasource", `<datasource><name>Main</name></datasource>`},
		{"main", "synapse/sequence", `<sequence name="main"/>`},
		{"config", "config/property", ""},
		{"unlisted", "synapse/api", `<api name="Unlisted"/>`},
	}

	var list string
	files := [][2]string{{"dependencies/common-2.car", apim.CAR("common", "2", "e1")}}
	for _, a := range artifacts {
		if a[0] != "unlisted" {
			list += fmt.Sprintf(`<dependency artifact=%q/>`, a[0])
		}
		descriptor := fmt.Sprintf(`<artifact name=%q type=%q><file> f.xml </file></artifact>`, a[0], a[1])
		files = append(files, [2]string{a[0] + "/artifact.xml", descriptor}, [2]string{a[0] + "/f.xml", a[2]})
	}
	list = `<artifacts><artifact name="pay-3ds" version="1.0.0" type="carbon/application">` + list + `</artifact></artifacts>`
	car := read(t, apim.Archive(append(files, [2]string{"artifacts.xml", list})...))

	want := []string{
		`the API "Orders:vv1"`, `the data service "Stock"`, `the data source "Main"`, `the application "common_2"`, `the API "commonAPI"`,
	}
	if got := lists.Map(car.AllServices(), Service.String); !slices.Equal(got, want) {
		t.Errorf("it has %q, want %q", got, want)
	}
	if car.Application != "pay-3ds" || car.ID != "pay-3ds_1.0.0" || car.Carried[0].File != "common-2.car" {
		t.Errorf("%+v", car)
	}
}

func TestWhichServicesAVersionedDeploymentKeepsApart(t *testing.T) {
	for kind, want := range map[string][2]bool{"sequences": {true, true}, APIs: {false, true}, Inbounds: {false, false}} {
		one, two := Service{Kind: kind, Name: "a", Prefix: "g__x__1"}, Service{Kind: kind, Name: "a", Prefix: "g__x__2"}
		for i, isExposed := range []bool{false, true} {
			if areApart := one.Claims(isExposed)[0] != two.Claims(isExposed)[0]; areApart != want[i] {
				t.Errorf("%s, exposed: %t, apart: %t", kind, isExposed, areApart)
			}
		}
	}
}

func TestEachEncodingOfTheCheckIsRead(t *testing.T) {
	const body = `<sequence xmlns="` + Namespace + `" name="a">%s<sequence key="b"/></sequence>`
	for _, c := range []struct {
		declared, text string
		encoding       encoding.Encoding
	}{
		{`version="1.0" encoding="UTF-16"`, "", unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)},
		{`version="1.0" encoding="UTF-32BE"`, "", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
		{`version="1.0" encoding="ISO-8859-1"`, "é", charmap.ISO8859_1},
		{`version="1.0" encoding="IBM437"`, "é", charmap.CodePage437},
		{`version="1.0" encoding="IBM037"`, "", charmap.CodePage037},
		{`version="1.1"`, "&#1;", unicode.UTF8},
	} {
		document, err := c.encoding.NewEncoder().String("<?xml " + c.declared + "?>" + fmt.Sprintf(body, c.text))
		if err := errors.Join(err, xmlcheck.Check(strings.NewReader(document))); err != nil {
			t.Fatalf("%s: %v", c.declared, err)
		}
		if _, names := ReadDocument(strings.NewReader(document)); fmt.Sprint(names) != "{[a] [b] [b]}" {
			t.Errorf("%s: %v", c.declared, names)
		}
	}
}

func TestFurtherWaysToNameASequence(t *testing.T) {
	const document = `<x xmlns="` + Namespace + `"><throttle onReject="a" onAccept="b"/><y sequenceName="c"/>` +
		`<parameter name="message.processor.fault.sequence"> d </parameter><parameter name="interval">4</parameter>` +
		`<property xmlns="task" name="sequenceName" value="e"/></x>`
	if _, names := ReadDocument(strings.NewReader(document)); fmt.Sprint(names.Used) != "[a b c d e]" {
		t.Errorf("%q", names.Used)
	}
}

// The entries have no content, so only their table can cause the refusal.
func TestALargeCARIsRefusedByItsTableOfContents(t *testing.T) {
	for ext, want := range map[string]error{".xml": ErrTooLarge, ".jar": nil} {
		var packed bytes.Buffer
		w := zip.NewWriter(&packed)
		for i := range maxXML/MaxDocument + 1 {
			if _, err := w.CreateRaw(&zip.FileHeader{Name: fmt.Sprint(i, ext), UncompressedSize64: MaxDocument}); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}

		if _, err := ReadCAR(bytes.NewReader(packed.Bytes()), int64(packed.Len())); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", ext, err, want)
		}
	}
}
