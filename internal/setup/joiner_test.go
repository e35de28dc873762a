package setup

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
)

func TestRequests(t *testing.T) {
	hooks := config.Hooks{Check: "true"}
	nginx := config.Tree{Name: "nginx", Preset: "nginx", Path: "/etc/nginx", Hooks: hooks}
	for _, c := range []struct {
		trees []config.Tree
		want  string
	}{
		{[]config.Tree{nginx, {Name: "webapps", Preset: "tomcat", Path: "/opt/tc/webapps", Hooks: hooks}}, "nginx=/etc/nginx tomcat=/opt/tc"},
		{[]config.Tree{
			{Name: "server", Preset: "wso2", Path: "/opt/apim/repository/deployment/server", Hooks: hooks},
			{Name: "tenants", Preset: "wso2", Path: "/opt/apim/repository/tenants", Hooks: hooks},
		}, "wso2=/opt/apim"},
		{[]config.Tree{nginx, {Name: "docs", Path: "/srv/docs"}}, ""},
		{[]config.Tree{{Name: "nginx", Preset: "nginx", Path: "/etc/nginx"}}, ""},
	} {
		if got := strings.Join(Requests(c.trees), " "); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
