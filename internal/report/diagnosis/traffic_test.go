package diagnosis

import (
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/node/status"
)

func TestNoTrafficIsAProblem(t *testing.T) {
	drained := status.MemberStatus{ID: "n-2", Name: "gw2", Alive: true, Unready: "this node is drained"}
	for name, c := range map[string]struct {
		isReady bool
		others  []status.MemberStatus
		want    bool
	}{
		"all are drained":   {others: []status.MemberStatus{drained}, want: true},
		"this one serves":   {isReady: true, others: []status.MemberStatus{drained}},
		"another serves":    {others: []status.MemberStatus{drained, {ID: "n-3", Alive: true}}},
		"another is silent": {others: []status.MemberStatus{drained, {ID: "n-3"}}},
		"a single gateway":  {others: []status.MemberStatus{{ID: "n-3", Alive: true, Witness: true}}},
	} {
		s := status.Status{
			Node: status.NodeStatus{ID: "n-1", Name: "gw1"}, Quorum: true, CaughtUp: true, Ready: c.isReady,
			Trees: []status.TreeStatus{{Name: "server"}}, Members: append(c.others, status.MemberStatus{ID: "n-1", Alive: true}),
		}
		isReported := func(f Finding) bool { return f.Code == NoTraffic && f.Severity == Problem }
		if got := slices.ContainsFunc(Diagnose(s, time.Now()), isReported); got != c.want {
			t.Errorf("%s: reported is %v", name, got)
		}
	}
}
