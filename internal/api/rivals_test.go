package api

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestWhosePlaceAJoinerTakes(t *testing.T) {
	// The id of each member says whether it answers.
	members := []cluster.Member{
		{ID: "alive", Name: "gw", Address: "a:1"},
		{ID: "dead-2", Name: "gw-2", Address: "b:1"},
		{ID: "dead-pod", Name: "pod", Address: "Pod.example:1"},
		{ID: "dead-pod-2", Name: "pod-2", Address: "d:1"},
		{ID: "dead-unstarted", Name: "fresh", Address: "e:1"},
	}
	displaced := &pb.FormerNode{Id: "gone", Usable: true}
	for name, c := range map[string]struct {
		req     *pb.JoinRequest
		takes   cluster.NodeID
		refusal string
	}{
		"a new node":               {req: &pb.JoinRequest{Name: "x", Address: "x:1"}},
		"the name":                 {req: &pb.JoinRequest{Name: "pod", Address: "x:1"}, takes: "dead-pod"},
		"the address":              {req: &pb.JoinRequest{Name: "x", Address: "pod.EXAMPLE:1"}, takes: "dead-pod"},
		"another port":             {req: &pb.JoinRequest{Name: "x", Address: "b:2"}},
		"the name before address":  {req: &pb.JoinRequest{Name: "pod", Address: "b:1"}, takes: "dead-pod"},
		"the host name":            {req: &pb.JoinRequest{Name: "pod-3", DefaultName: "pod", Address: "b:1"}, takes: "dead-pod"},
		"one host name everywhere": {req: &pb.JoinRequest{Name: "pod-3", DefaultName: "pod", Address: "d:1"}, takes: "dead-pod-2"},
		"a living host name":       {req: &pb.JoinRequest{Name: "gw-3", DefaultName: "gw", Address: "b:1"}, takes: "dead-2"},
		"a second node of a host":  {req: &pb.JoinRequest{Name: "pod-3", DefaultName: "pod", Address: "pod.example:2"}},
		"a node that has not run":  {req: &pb.JoinRequest{Name: "fresh-2", DefaultName: "fresh", Address: "x:1"}},
		"a living name":            {req: &pb.JoinRequest{Name: "gw", Address: "b:1"}, refusal: "which answers at a:1"},
		"a living address":         {req: &pb.JoinRequest{Name: "pod", Address: "a:1"}, refusal: "--advertise"},
		"an observer behind a NAT": {req: &pb.JoinRequest{Name: "x", Address: "a:1", Follower: true}},
		"an offline NAT address":   {req: &pb.JoinRequest{Name: "x", Address: "b:1", Follower: true}},
		"a displaced node":         {req: &pb.JoinRequest{Name: "pod", Former: displaced}, refusal: "taken this node's place"},
		"a removed node":           {req: &pb.JoinRequest{Name: "x", Address: "b:1", Former: displaced}},
		"a damaged node":           {req: &pb.JoinRequest{Name: "pod", Former: &pb.FormerNode{Id: "dead-pod"}}, takes: "dead-pod"},
		"a node that is cut off": {
			req: &pb.JoinRequest{Name: "pod", Former: &pb.FormerNode{Id: "dead-pod", Usable: true}}, refusal: "still the member",
		},
	} {
		rivals := rivalsOf(c.req, members, func(m cluster.Member) bool { return m.ID != "dead-unstarted" })
		for i, r := range rivals {
			switch {
			case r.ID == "alive":
				rivals[i].presence = answering
			case r.minSilence(c.req) == 0:
				rivals[i].presence = silent
			}
		}
		got, err := choosePredecessor(c.req, rivals)
		if got == nil {
			got = &cluster.Member{}
		}
		if got.ID != c.takes || (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: takes the place of %q, error %v; want %q, %q", name, got.ID, err, c.takes, c.refusal)
		}
	}
}
