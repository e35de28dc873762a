package repair

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestNeedsForce(t *testing.T) {
	for r, want := range map[Removal]bool{
		{Imported: 41}: true, {Imported: 5}: true, {Imported: 5, Committed: 1}: true, {Refused: 5}: true, {Other: 40}: true,
		{Imported: 1}: false, {Other: 3}: false, {Imported: 2, Committed: 40}: false, {Refused: 50, Other: 50, Committed: 3}: false,
	} {
		if got := r.NeedsForce(manifest.DefaultDeleteLimit()); got != want {
			t.Errorf("%+v: %v", r, got)
		}
	}
}

func TestAtFault(t *testing.T) {
	paths := []string{"api", "api/a.xml", "api/data.xml", "old/data.xml"}
	for output, want := range map[string][]string{
		"/copy/api/data.xml:3: EOF": {"api/data.xml"}, "cannot read a.xml.": {"api/a.xml"}, "api/a.xml.bak": nil, "exit status 1": nil,
	} {
		if got := AtFault(paths, output); !slices.Equal(got, want) {
			t.Errorf("%q names %q, want %q", output, got, want)
		}
	}
}

func TestSimilar(t *testing.T) {
	for typed, want := range map[string]string{"shop.conf": "sites/shop.conf", "ngnix.conf": "nginx.conf", "other": ""} {
		if got := similar(typed, []string{"nginx.conf", "sites/shop.conf"}); got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}

func TestTheMainFileOfNginxIsNotAtFault(t *testing.T) {
	output := "unknown directive in /etc/nginx/sites/bad.conf:1\nconfiguration file /etc/nginx/nginx.conf test failed"
	if got := AtFault([]string{"nginx.conf", "sites/bad.conf"}, output); !slices.Equal(got, []string{"sites/bad.conf"}) {
		t.Errorf("at fault: %q", got)
	}
}
