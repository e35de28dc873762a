package product

import (
	"testing"
	"time"
)

func TestHomeOfATree(t *testing.T) {
	for _, c := range []struct{ preset, path, home string }{
		{"wso2", "/opt/apim/repository/deployment/server/", "/opt/apim"},
		{"wso2", "/opt/apim/repository/deployment/server/userstores", "/opt/apim"},
		{"wso2", "/opt/apim/repository/tenants", "/opt/apim"},
		{"wso2", "/opt/apim/repository/tenants-old", ""},
		{"wso2", "/srv/current/server", ""},
		{"tomcat", "/opt/tomcat/webapps", "/opt/tomcat"},
		{"", "/opt/apim/repository/tenants", "/opt/apim"},
		{"nginx", "/opt/tomcat/webapps", ""},
	} {
		if got := Of(c.preset, c.path).Home; got != c.home {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestNewDirectoryIsTakenWhenItIsQuiet(t *testing.T) {
	const never = 1000
	for _, c := range []struct {
		state           State
		busyUntil, want int64 // in seconds
	}{{Whole, 0, 5}, {Whole, 40, 45}, {Whole, never, 180}, {Partial, 10, 70}, {Absent, 0, never}} {
		var a Arrival
		var second int64
		for second < never && !a.Unpacked(time.Unix(second, 0), c.state, func() int64 { return min(second, c.busyUntil) }) {
			second++
		}
		if second != c.want {
			t.Errorf("%+v: taken after %d s", c, second)
		}
	}
}

func TestNextStepOfAnUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		cluster, own, other string
		kept                int
		begun               bool
		want                Step
	}{
		"no upgrade":                 {"3.1", "3.1", "3.1", 0, false, Stay},
		"a new cluster":              {"", "3.1", "", 0, false, Record},
		"the record was removed":     {"", "3.2", "3.1", 2, true, Stay},
		"the beginning":              {"3.1", "3.2", "3.1", 0, false, Begin},
		"not upgraded yet":           {"3.1", "3.1", "3.2", 0, true, Stay},
		"given up":                   {"3.1", "3.1", "3.1", 0, true, Record},
		"the first gateway":          {"3.1", "3.2", "3.1", 2, true, Stay},
		"the other one is silent":    {"3.1", "3.2", "", 2, true, Stay},
		"this one is not compared":   {"3.1", "", "", 0, false, Stay},
		"the other one is a copy":    {"3.1", "3.2", NoVersion, 2, true, Record},
		"this one is a copy":         {"", NoVersion, NoVersion, 0, false, Stay},
		"the last gateway":           {"3.1", "3.2", "3.2", 2, true, Record},
		"the cluster has moved on":   {"3.2", "3.2", "", 2, true, Release},
		"this gateway has gone back": {"3.2", "3.1", "3.2", 2, true, Stay},
	} {
		if got := (Versions{c.cluster, c.own, map[string]string{"gw2": c.other}, c.kept, c.begun}).Next(); got != c.want {
			t.Errorf("%s: step %d, want %d", name, got, c.want)
		}
	}
}
