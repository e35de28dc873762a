package tomcat

import (
	"os"
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func TestEarlierFailuresInAHostsLogThatBecomesReadableDoNotCount(t *testing.T) {
	base := kindtest.Install(t, map[string]string{"logs/catalina.out": "", "site": "a file in place of the directory"})
	places := stockPlaces(base)
	places.host = []logFile{plainLog(base + "/site/host.log")}

	var position readings
	countEvents := func() int {
		events, next, err := readLogs(places, position, &parser{isTree: func(string) bool { return true }})
		if err != nil {
			t.Fatal(err)
		}
		position = next
		return len(events)
	}
	countEvents()

	if err := os.Remove(base + "/site"); err != nil {
		t.Fatal(err)
	}
	failure := daily("SEVERE", "core."+servletStart, "Servlet [api] in web application [/shop] threw load() exception") + "\n"
	write(t, base+"/site/host.log", failure)
	if got := countEvents(); got != 0 {
		t.Errorf("%d earlier lines count", got)
	}

	write(t, base+"/site/host.log", failure+failure)
	if got := countEvents(); got != 1 {
		t.Errorf("%d lines count, want the new one", got)
	}
}
