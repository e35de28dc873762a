package rules

import (
	"fmt"
	"strings"
	"testing"
)

func TestPatternsThatCannotWork(t *testing.T) {
	for name, c := range map[string]struct{ cluster, own, want string }{
		"an own pattern":           {"!api.xml.back", "*.tmp *.back", "!api.xml.back by *.back in "},
		"a copy of the cluster's":  {"*.back !api.xml.back", "*.back", "!api.xml.back by *.back in "},
		"an own directory":         {"!logs/keep-[0-9].*", "logs/", "!logs/keep-[0-9].* by logs/ in logs"},
		"the cluster's directory":  {"logs/ !logs/keep", "", "!logs/keep by  in logs"},
		"a later one":              {"!a.back *.back", "", "!a.back by  in "},
		"an own exception":         {"secret.key", "!*.key", "secret.key by !*.key in "},
		"an exception that works":  {"*.back !api.xml.back", "*.tmp", ""},
		"the same one on the node": {"!api.xml.back", "*.back !api.xml.back", ""},
		"one path of many":         {"*.key", "!public.key", ""},
		"a directory's files":      {"logs/* !logs/keep", "", ""},
	} {
		var got []string
		for _, o := range OverruledOn(Set{Ignore: strings.Fields(c.cluster)}, Set{Ignore: strings.Fields(c.own)}) {
			got = append(got, fmt.Sprintf("%s by %s in %s", o.Pattern, o.Own, o.Parent))
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
