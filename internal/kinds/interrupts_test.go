package kinds

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestInterrupted(t *testing.T) {
	entry := func(text string) manifest.Entry {
		return manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: 1, Digest: manifest.DigestOf([]byte(text))}
	}
	files := manifest.New()
	for _, p := range []manifest.Path{"shop_1.car", "shop.war", "orders.dbs", "api.xml", "blog/WEB-INF/a.jar", "blog/a.html"} {
		files.Set(p, manifest.Node{Entry: entry("old"), Revision: 1})
	}
	files.Set("blog", manifest.Node{Entry: manifest.Entry{Kind: manifest.Dir}, Revision: 1})

	for _, c := range []struct{ preset, changes, want string }{
		{"wso2", "shop_1.car", "[shop_1.car]"},
		{"wso2", "-shop_1.car shop_2.car", "[shop_1.car]"},
		{"wso2", "orders.dbs api.xml", "[orders.dbs]"},
		{"wso2", "new.car", "[]"},
		{"wso2", "-shop_1.car new.dbs", "[]"},
		{"tomcat", "shop.war shop_1.car", "[shop.war]"},
		{"tomcat", "blog/WEB-INF/a.jar blog/WEB-INF/b.jar", "[blog]"},
		{"tomcat", "blog/a.html blog/WEB-INF/a.jsp", "[]"},
		{"tomcat", "new/WEB-INF/web.xml", "[]"},
		{"tomcat", "-blog -blog/WEB-INF/a.jar", "[]"},
		{"tomcat", "-blog -blog/WEB-INF/a.jar blog.war", "[blog]"},
		{"tomcat", "shop/WEB-INF/web.xml -shop.war", "[shop.war]"},
		{"nginx", "shop.war", "[]"},
	} {
		var changes []manifest.Change
		for word := range strings.FieldsSeq(c.changes) {
			if name, isRemoved := strings.CutPrefix(word, "-"); isRemoved {
				changes = append(changes, manifest.Change{Path: manifest.Path(name)})
			} else {
				changes = append(changes, manifest.Change{Path: manifest.Path(name), New: entry("new")})
			}
		}

		if got := fmt.Sprint(Interrupted(c.preset, files, changes)); got != c.want {
			t.Errorf("%s, %s: got %s, want %s", c.preset, c.changes, got, c.want)
		}
	}
}
