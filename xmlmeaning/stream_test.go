package xmlmeaning

import (
	"strings"
	"testing"
)

func TestWellFormedStream(t *testing.T) {
	large := "<?xml version='1.0' encoding='ISO-8859-1'?><a>" + strings.Repeat("<b>\xe9"+strings.Repeat(" ", 1024)+"</b>", maxInMemory/1024)
	for i, c := range []struct {
		doc string
		ok  bool
	}{
		{"<a/>", true}, {"<a>", false}, {"", false}, {large + "</a>", true}, {large, false},
		{"<a>" + strings.Repeat("x", 2*maxInMemory) + "</a>", true},
	} {
		if err := WellFormedStream(strings.NewReader(c.doc)); (err == nil) != c.ok {
			t.Errorf("document %d: %v", i, err)
		}
	}
}
