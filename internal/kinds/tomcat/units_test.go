package tomcat

import (
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

func TestWhichEditsWaitForTomcat(t *testing.T) {
	committed := manifest.New()
	committed.Set("shop", manifest.Node{Entry: manifest.Entry{Kind: manifest.Dir}})
	for _, p := range []manifest.Path{"shop/index.jsp", "shop/WEB-INF/spring/app.xml", "shop/WEB-INF/data/counter.json"} {
		committed.Set(p, manifest.Node{Entry: manifest.Entry{Kind: manifest.File}})
	}

	code := artifact.Whole{Path: "shop", Application: "/shop/"}
	page := artifact.Whole{Path: "shop", Application: "/shop/", IsServedAsItIs: true}
	for p, want := range map[manifest.Path]artifact.Whole{
		"shop##2.war":                    {Path: "shop##2.war", Application: "/shop/"},
		"ROOT.war":                       {Path: "ROOT.war", Application: "/"},
		"new/index.jsp":                  {Path: "new", Application: "/new/"},
		"shop/WEB-INF/web.xml":           code,
		"shop/WEB-INF/lib/new.jar":       code,
		"shop/WEB-INF/spring/app.xml":    code,
		"shop/index.jsp":                 page,
		"shop/WEB-INF/data/counter.json": page,
		"shop/uploads/photo.png":         {},
		"shop/WEB-INF/uploads/order.xml": {},
	} {
		if got := new(follower).WholeOf(p, committed); got != want {
			t.Errorf("%s: got %+v, want %+v", p, got, want)
		}
	}
}
