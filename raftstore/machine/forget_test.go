package machine

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func forgetting(id string) *pb.Command {
	return &pb.Command{Format: Format, Do: &pb.Command_ForgetMember{ForgetMember: &pb.ForgetMember{Id: id}}}
}

func readmitting(id string) *pb.Command {
	m := knowing(id, MaxFormat).GetPutMember().GetMember()
	return &pb.Command{Format: Format, Do: &pb.Command_ReadmitMember{ReadmitMember: &pb.ReadmitMember{Member: m}}}
}

// forgetful returns a machine that can forget members. Without caKey it has an own PKI.
func forgetful(t *testing.T, caKey string) *Machine {
	m := founded()
	mustDo(t, m, &pb.Command{Format: Format, Do: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{
		ClusterId: "c-1", CaKeyPem: []byte(caKey),
	}}})
	wantCode(t, m.Apply(forgetting("n-3")), CodeFormat)
	wantCode(t, m.Apply(readmitting("n-4")), CodeFormat)
	for _, id := range []string{"n-1", "n-2", "n-3"} {
		mustDo(t, m, knowing(id, MaxFormat))
	}
	mustDo(t, m, raise(UnattendedFormat))
	return m
}

func TestForgottenMembersLeaveNothingBehind(t *testing.T) {
	m := forgetful(t, "key")
	mustDo(t, m, &pb.Command{Format: Format, Do: &pb.Command_PutToken{PutToken: &pb.PutToken{
		Id: "k-1", SecretDigest: make([]byte, 32), ExpiresNs: 1, Uses: 1,
	}}})
	before := snapshotOf(t, m)
	for i := range 100 {
		id := fmt.Sprint("n-new", i)
		mustDo(t, m, knowing(id, MaxFormat))
		mustDo(t, m, forgetting(id))
		mustDo(t, m, forgetting(id))
	}
	wantCode(t, m.Apply(forgetting("n-1")), CodeMemberExists) // a voter
	if !bytes.Equal(before, snapshotOf(t, m)) {
		t.Error("the state has changed")
	}
}

func TestOnlyForgottenMembersAreReadmitted(t *testing.T) {
	m := forgetful(t, "key")
	demoted := readmitting("n-4")
	demoted.GetReadmitMember().GetMember().Wish = string(cluster.NonVoter)
	mustDo(t, m, demoted)
	if got := m.Members()[3]; got.ID != "n-4" || got.Wish != cluster.NonVoter {
		t.Errorf("returned as %+v", got)
	}
	wantCode(t, m.Apply(readmitting("n-4")), CodeMemberExists)
	mustDo(t, m, &pb.Command{Format: Format, Do: &pb.Command_RemoveMember{RemoveMember: &pb.RemoveMember{Id: "n-4"}}})
	mustDo(t, m, forgetting("n-4"))
	wantCode(t, restored(t, snapshotOf(t, m)).Apply(readmitting("n-4")), CodeRemoved)
}

func TestAnOwnPKIReadmitsOnlyTheLatestForgottenMembers(t *testing.T) {
	m := forgetful(t, "")
	for i := range maxForgotten + 1 {
		mustDo(t, m, knowing(fmt.Sprint("n-new", i), MaxFormat))
		mustDo(t, m, forgetting(fmt.Sprint("n-new", i)))
	}
	m = restored(t, snapshotOf(t, m))
	wantCode(t, m.Apply(readmitting("n-stranger")), CodeNotMember)
	wantCode(t, m.Apply(readmitting("n-new0")), CodeNotMember)
	mustDo(t, m, readmitting("n-new1"))
}

func withKey(id, key string) *pb.Command {
	cmd := knowing(id, MaxFormat)
	cmd.GetPutMember().GetMember().Key = key
	return cmd
}

func TestAMemberKeepsItsFirstKey(t *testing.T) {
	m := forgetful(t, "key")
	mustDo(t, m, withKey("n-1", "early"))
	if got := m.Members()[0].Key; got != "" {
		t.Errorf("an earlier format has stored the key %q", got)
	}

	mustDo(t, m, raise(MemberKeysFormat))
	mustDo(t, m, withKey("n-1", "first"))
	mustDo(t, m, withKey("n-1", "second"))
	if got := restored(t, snapshotOf(t, m)).Members()[0].Key; got != "first" {
		t.Errorf("the key is %q", got)
	}
}

func TestTheLatestForgottenMembersMayReturnWithTheirKeys(t *testing.T) {
	m := forgetful(t, "key")
	mustDo(t, m, raise(MemberKeysFormat))
	if !m.MayReturn("n-earlier", "any") {
		t.Error("a node that an earlier format has forgotten is refused, although no retired disk is known")
	}

	for i := range MaxForgottenKeys + 1 {
		mustDo(t, m, withKey(fmt.Sprint("n-new", i), "own"))
		mustDo(t, m, forgetting(fmt.Sprint("n-new", i)))
	}
	m = restored(t, snapshotOf(t, m))
	for _, c := range []struct {
		id   cluster.NodeID
		key  string
		want bool
	}{{"n-new1", "own", true}, {"n-new1", "other", false}, {"n-new0", "own", false}, {"n-made-up", "own", false}} {
		if got := m.MayReturn(c.id, c.key); got != c.want {
			t.Errorf("%s with the key %q: %v", c.id, c.key, got)
		}
	}
}
