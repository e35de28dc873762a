package offline

import (
	"net"
	"reflect"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// A witness is for the failure of a machine, so it must not be on the machine of a gateway.
func TestWhereAWitnessMayRun(t *testing.T) {
	here := []net.Addr{&net.IPNet{IP: net.IPv4(10, 0, 0, 9)}}
	for member, refused := range map[string]bool{"10.0.0.9:7948": true, "10.0.0.1:7946": false, "127.0.0.1:7948": false, "localhost:7946": false} {
		if err := checkWitness(t.Context(), []string{member}, here); (err != nil) != refused {
			t.Errorf("%s: %v", member, err)
		}
	}
}

func TestARebuiltWitnessIsNotItsOwnNeighbour(t *testing.T) {
	members := []string{"gw1:7946", "gw3:7946"}
	for own, want := range map[string][]string{"gw3:7946": {"gw1:7946"}, "gw3:7948": members, "gw1:7946": members} {
		if got := withoutPredecessor(members, own, "gw1:7946"); !reflect.DeepEqual(got, want) {
			t.Errorf("at %s: %v, want %v", own, got, want)
		}
	}
}

func TestMissingTrees(t *testing.T) {
	all := []*pb.DescribedTree{{Name: "conf", Path: "/etc/gw"}, {Name: "certs", Path: "/etc/certs"}}
	found, err := missingTrees([]config.Tree{{Name: "conf", Path: "/elsewhere"}}, all)
	if err != nil || !reflect.DeepEqual(found, []FoundTree{{Name: "certs", Path: "/etc/certs"}}) {
		t.Errorf("%v, %v", found, err)
	}
	_, err = missingTrees(nil, []*pb.DescribedTree{{Name: "conf"}, {Name: "certs"}})
	if err == nil || !strings.Contains(err.Error(), "add --tree conf=PATH --tree certs=PATH") {
		t.Errorf("a witness: %v", err)
	}
}

func TestJoinerLeavesOutATreeThatTheMemberLacks(t *testing.T) {
	found, err := missingTrees(nil, []*pb.DescribedTree{{Name: "conf", Path: "/etc/nginx"}, {Name: "typo"}})
	if err != nil || len(found) != 1 || found[0].Name != "conf" {
		t.Errorf("%+v, %v", found, err)
	}
}
