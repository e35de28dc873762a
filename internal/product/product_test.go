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
		want                Step
	}{
		"no upgrade":                 {"3.1", "3.1", "3.1", 0, Stay},
		"a new cluster":              {"", "3.1", "", 0, Record},
		"the record was removed":     {"", "3.2", "3.1", 2, Stay},
		"the first gateway":          {"3.1", "3.2", "3.1", 2, Stay},
		"the other one is silent":    {"3.1", "3.2", "", 2, Stay},
		"this one is not compared":   {"3.1", "", "", 0, Stay},
		"the other one is a copy":    {"3.1", "3.2", NoVersion, 2, Record},
		"this one is a copy":         {"", NoVersion, NoVersion, 0, Stay},
		"the last gateway":           {"3.1", "3.2", "3.2", 2, Record},
		"the cluster has moved on":   {"3.2", "3.2", "", 2, Release},
		"this gateway has gone back": {"3.2", "3.1", "3.2", 2, Stay},
	} {
		if got := (Versions{c.cluster, c.own, map[string]string{"gw2": c.other}, c.kept}).Next(); got != c.want {
			t.Errorf("%s: step %d, want %d", name, got, c.want)
		}
	}
}
