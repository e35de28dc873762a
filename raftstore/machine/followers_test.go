package machine

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestMachineFollowers(t *testing.T) {
	m := founded()
	joins := func(id string) { // as a joiner asks for it
		c := knowing(id, MaxFormat)
		c.GetPutMember().Member.Follower = true
		mustDo(t, m, c)
	}
	role := func(id, role string) Code {
		return Code(m.Apply(&pb.Command{Format: Format, Do: &pb.Command_SetRole{SetRole: &pb.SetRole{Id: id, Role: role}}}).GetCode())
	}
	is := func(id string, want cluster.Role) {
		t.Helper()
		for _, o := range m.Members() {
			if string(o.ID) == id && o.Role == want {
				return
			}
		}
		t.Errorf("%s is not %q: %+v", id, want, m.Members())
	}
	// Before this format, the machine knows no observers and drops the request.
	joins("n-4")
	is("n-4", "")
	if got := role("n-4", "follower"); got != CodeMalformed {
		t.Errorf("before the format: %v", got)
	}
	for _, id := range []string{"n-1", "n-2", "n-3"} {
		mustDo(t, m, knowing(id, MaxFormat))
	}
	mustDo(t, m, raise(FollowersFormat))
	is("n-4", "")
	joins("n-5")
	is("n-5", cluster.Follower)
	mustDo(t, m, knowing("n-5", MaxFormat)) // its own announcement does not name its role
	is("n-5", cluster.Follower)
	joins("n-4") // a member cannot become an observer in this way
	is("n-4", "")
	if got := role("n-5", "x"); got != CodeMalformed {
		t.Errorf("no role: %v", got)
	}
	is("n-5", cluster.Follower)
	if got := role("n-4", "follower"); got != Done {
		t.Errorf("demoted to follower: %v", got)
	}
	is("n-4", cluster.Follower)
	m = restored(t, snapshotOf(t, m))
	is("n-4", cluster.Follower)
	for id, to := range map[string]string{"n-4": "", "n-5": "voter"} {
		if got := role(id, to); got != Done {
			t.Errorf("%s to %q: %v", id, to, got)
		}
		is(id, "")
	}
	for _, o := range m.Members() {
		if o.ID == "n-5" && o.Wish != cluster.Voter || o.ID == "n-4" && o.Wish != "" {
			t.Errorf("wish %+v", o)
		}
	}
	// An incarnation that begins with an observer alone makes it a voter.
	joins("n-6")
	is("n-6", cluster.Follower)
	if got := m.Revision(); got != manifest.Revision(0) {
		t.Error(got)
	}
	m.promoted("n-6")
	is("n-6", "")
}
