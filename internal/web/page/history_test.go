package page_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/internal/web/page"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func expectView(t *testing.T, h http.Handler, link, absent string, wants ...string) {
	t.Helper()
	_, body := getView(h, link)
	words := viewWords(body)
	for _, want := range wants {
		if !strings.Contains(words, want) || strings.Contains(words, absent) {
			t.Fatalf("%s should have %q and not %q:\n%s", link, want, absent, words)
		}
	}
}

func TestHistoryNamesMarksAndFiltersChanges(t *testing.T) {
	c := troubledCluster()
	c.write("unhealthy", map[string]string{ordersPath: "old"})
	c.commits[3].Unchecked, c.commits[3].Time, c.commits[4].TakesBack = true, 86400e9, 4
	for i := range 29 {
		c.write("", map[string]string{ordersPath: fmt.Sprint(i), "other": fmt.Sprint(i)})
	}
	h := viewsOf(c, false)
	expectView(t, h, "/history?path=ORDERS", "other", "5 unhealthy takes back 4 ~ "+ordersPath, "/history?path=ORDERS&from=4")
	expectView(t, h, "/history?path=ORDERS&from=4", "Revision 3", "taken back by 5 --no-check ~ "+ordersPath+" gw2 · 1970-01-02 00:00:00 UTC")
	expectView(t, h, "/history?path=nothing", "Revision", "no such revision")
}

func TestProblemsNameTheirFilesAndLinkToTheirViews(t *testing.T) {
	c := troubledCluster()
	c.held["gw3"] = []*pb.HeldItem{{Tree: "server", Path: []byte("shop.conf"), Why: "nginx: exit status 1: " + secret}}
	tree := &c.scene.status.Trees[0]
	tree.TakenBack = &status.TakenBack{From: 4, By: 5, Newest: true}
	tree.Release = &release.Status{Refused: &release.Refused{Revision: 1}}
	tree.Failing, tree.Troubles = 1, []status.TroubleStatus{{Path: "full.xml", Why: "no space"}}
	p := page.New(c.scene.gatherer(), "")
	p.Browse(c)
	expectView(t, http.HandlerFunc(p.Document), "/", secret, "shop.conf: nginx: exit status 1", "/held?node=gw3", "/conflicts?node=gw3",
		"~ "+ordersPath+" Show revision 4", "+ logo.png Show revision 1", "/file?tree=server&path=full.xml")
	operator := func(w http.ResponseWriter, r *http.Request) { p.Document(w, page.AsOperator(r)) }
	expectView(t, http.HandlerFunc(operator), "/", "All is well", "shop.conf: nginx: exit status 1: "+secret)
}
