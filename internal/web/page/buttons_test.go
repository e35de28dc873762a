package page_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

func TestPageOffersOnlyActionsThatCanSucceed(t *testing.T) {
	held := func(guard string, why repair.Reason) func(*fakeCluster) {
		return func(c *fakeCluster) {
			c.held["gw3"] = []*pb.HeldItem{{Tree: "server", Path: []byte("a"), Guard: guard, Why: why.String(), Change: "add"}}
		}
	}
	asIs := func(*fakeCluster) {}
	unusable := func(c *fakeCluster) { c.conflicts["gw3"][0].Unusable = "it is read-only" }
	joined := func(c *fakeCluster) { c.conflicts["gw3"][0].Why = repair.SavedAtJoin.Reason().String() }
	for name, tc := range map[string]struct {
		change           func(*fakeCluster)
		link, has, lacks string
	}{
		"refused edit":       {held("check", repair.Reason{}), "/held?node=gw3", "Discard 1 held change on gw3", "/act/approve"},
		"left by a restore":  {held("check", repair.Reason{Left: true}), "/held?node=gw3", "/act/approve", "/act/retry"},
		"first import":       {held("check", repair.Reason{Import: true}), "/held?node=gw3", "on gw3…", "restore?node=gw3&tree=server "},
		"unconnected link":   {held("unlinked", repair.Reason{}), "/held?node=gw3", "/act/retry", "/act/restore"},
		"conflict":           {asIs, "/conflicts?node=gw3", "Use on all nodes", "Restore"},
		"copy of a join":     {joined, "/conflicts?node=gw3", "/act/conflict-drop", "lost to"},
		"stock file, listed": {joined, "/conflicts?node=gw3", "/act/conflict-drop", "/act/conflict-restore"},
		"stock file":         {joined, "/conflict?node=gw3&id=a1", "/act/conflict-drop", "/act/conflict-restore"},
		"unusable, listed":   {unusable, "/conflicts?node=gw3", "/act/conflict-drop", "/act/conflict-restore"},
		"unusable":           {unusable, "/conflict?node=gw3&id=a1", "it is read-only", "/act/conflict-restore"},
		"changed since":      {asIs, "/revision?n=2", "A later revision", "/act/revert"},
		"not changed since":  {asIs, "/revision?n=3", "/act/revert", "A later revision"},
	} {
		c := troubledCluster()
		tc.change(c)
		_, body := getView(viewsOf(c, true), tc.link)
		if words := viewWords(body); !strings.Contains(words, tc.has) || strings.Contains(words, tc.lacks) {
			t.Errorf("%s: want %q and no %q: %s", name, tc.has, tc.lacks, words)
		}
	}
}

func TestOverviewOffersNoRevertOverLaterChanges(t *testing.T) {
	for _, changed := range []bool{false, true} {
		s := healthy()
		s.status.Trees[0].Breakage = &status.Breakage{From: 4, To: 4, Broken: []string{"gw1"}, Gateways: 3, ChangedSince: changed}
		res, err := http.Get(serve(t, s))
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		if err := errors.Join(err, res.Body.Close()); err != nil {
			t.Fatal(err)
		}
		if page := string(body); strings.Contains(page, "/act/revert") == changed || strings.Contains(page, "Review the changes") != changed {
			t.Errorf("changed since: %v: %s", changed, page)
		}
	}
}
