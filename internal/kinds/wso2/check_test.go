package wso2

import (
	"archive/zip"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func TestProbeSynapse(t *testing.T) {
	for doc, good := range map[string]bool{
		"<a/>\n": true, `<?xml version="1.0" encoding="ISO-8859-1"?><a>` + "\xe4</a>": true,
		`<!DOCTYPE a [<!ENTITY e "x">]><a>&e;</a>`: true,
		"": false, "<a>": false, "<a></b>": false, "<a/><a/>": false, "<a/>x": false, `<a b="1" b="2"/>`: false, "<a>&</a>": false,
	} {
		dir := kindtest.Install(t, map[string]string{
			"1/synapse-configs/a.xml": doc, "1/synapse-configs/a.xml.back": "<", "1/webapps/synapse-configs/b.xml": "<", "other.xml": "<",
		})
		if err := ProbeSynapseIn(nil, dir); (err == nil) != good {
			t.Errorf("%q: %v", doc, err)
		}
	}
}

func TestProbeSynapseCoversCARsUserStoresAndTenants(t *testing.T) {
	car := func(descriptor string) string {
		var b strings.Builder
		w := zip.NewWriter(&b)
		if err := errors.Join(w.AddFS(fstest.MapFS{"artifacts.xml": {Data: []byte(descriptor)}}), w.Close()); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	for _, c := range []struct {
		name, content string
		valid         bool
	}{
		{"carbonapps/a.car", car("<a/>"), true}, {"carbonapps/a.car", car("<a/>")[:60], false}, {"carbonapps/a.car", car("<a>"), false},
		{"userstores/a.xml", "<a/>", true}, {"userstores/a.xml", "<a>", false},
		{"synapse-configs/default/api/a.xml", "<a>", false}, {"webapps/userstores/a.xml", "<a>", true},
		{"dataservices/a.dbs", "<data/>", true}, {"dataservices/old/a.dbs", "<data>", false}, {"dataservices/a.csv", "<", true},
		{"eventpublishers/a.xml", "<a>", false}, {"eventreceivers/a.xml", "<a>", false}, {"event-sinks/a.xml", "<a>", false},
		{"eventsimulatorfiles/a.xml", "<a>", false}, {"eventstreams/a.json", "{}", true},
		{"eventstreams/a.json", "{name: 'lenient'}", true}, {"eventstreams/a.json", `{"name": "s`, false},
		{"eventstreams/a.json", "", false}, {"eventstreams/a.json", "\x00\x00\x00", false},
		{"axis2services/a.aar", car("<a/>"), true}, {"axis2services/a.aar", car("<a/>")[:60], false},
	} {
		for _, tenant := range []string{"", "12/"} {
			dir := t.TempDir()
			if err := os.CopyFS(dir, fstest.MapFS{tenant + c.name: {Data: []byte(c.content)}}); err != nil {
				t.Fatal(err)
			}
			if err := ProbeSynapseIn(nil, dir); (err == nil) != c.valid {
				t.Errorf("%s%s with %q: %v", tenant, c.name, c.content, err)
			}
		}
	}
}

func TestOnlyProposedFilesGetTheWiderCheck(t *testing.T) {
	car := func(file, content string) string {
		var b strings.Builder
		w := zip.NewWriter(&b)
		files := fstest.MapFS{
			"a_1/artifact.xml":           {Data: []byte("<artifact><file> " + file + " </file></artifact>")},
			"a_1/" + file:                {Data: []byte(content)},
			"a_1/resources/fragment.xml": {Data: []byte("<a/><b/>")},
		}
		if err := errors.Join(w.AddFS(files), w.Close()); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	for _, c := range []struct {
		name, content string
		valid         bool
	}{
		{"carbonapps/a.car", car("api.xml", "<api/>"), true},
		{"carbonapps/a.car", car("api.xml", "<api>"), false},
		{"carbonapps/a.car", car("orders.dbs", "<data>"), false},
		{"carbonapps/a.car", car("mediator.jar", "PK"), true},
		{"dataservices/a.dbs", "<data>", false},
		{"eventstreams/a.json", "{", false},
		{"axis2services/a.aar", "PK", false},
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{c.name: {Data: []byte(c.content)}}); err != nil {
			t.Fatal(err)
		}
		if err := ProbeSynapseIn([]string{kind.ProposedVariable + "=/" + c.name + "\n"}, dir); (err == nil) != c.valid {
			t.Errorf("%s as a proposal: %v", c.name, err)
		}
		if err := ProbeSynapseIn([]string{kind.ProposedVariable + "="}, dir); err != nil {
			t.Errorf("%s is committed: %v", c.name, err)
		}
	}
}

func TestUserStoresAreCheckedUnderAnyNameOfTheirTree(t *testing.T) {
	if (Gateway{}).FileCheck("/data/check/stores", "/opt/is/userstores").FormatOf("a.xml") == nil {
		t.Error("a user store is not checked")
	}
	if (Gateway{}).FileCheck("/data/check/server", "/opt/is/repository/deployment/server").FormatOf("a.xml") != nil {
		t.Error("a file that is not deployed is checked")
	}
}
