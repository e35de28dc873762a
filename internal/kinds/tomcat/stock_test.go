package tomcat

import (
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
	"github.com/gatesync/gatesync/manifest"
)

func TestStockApplicationsStayOnTheirMachine(t *testing.T) {
	ignore, err := manifest.NewIgnore("tomcat", []string{"!/examples/"})
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[manifest.Path]bool{
		"manager/WEB-INF/web.xml": true, "host-manager/index.jsp": true, "docs/index.html": true,
		"manager.war": false, "shop/docs/index.html": false, "ROOT/index.jsp": false, "examples/index.html": false,
	} {
		if got := ignore.Match(path, false); got != want {
			t.Errorf("%s is ignored: %v", path, got)
		}
	}
}

func TestAnOwnFolderWithAStockNameIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		file    string
		ignore  []string
		advises bool
	}{
		"own":      {"docs/index.html", nil, true},
		"excepted": {"docs/index.html", []string{"!/docs/"}, false},
		"stock":    {"docs/class-loader-howto.html", nil, false},
		"unpacked": {"docs/META-INF/war-tracker", nil, false},
		"another":  {"shop/index.html", nil, false},
	} {
		tree := config.Tree{Name: "webapps", Path: kindtest.Install(t, map[string]string{c.file: "x"}), Ignore: c.ignore}
		if got := adviceAboutNamesakes(tree); (len(got) > 0) != c.advises {
			t.Errorf("%s: %v", name, got)
		}
	}
}
