package machine

import (
	"bytes"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestAJoinerTakesItsPredecessorsPlaceInOneStep(t *testing.T) {
	m := NewMachine()
	digest := bytes.Repeat([]byte{1}, manifest.DigestSize)
	apply := func(want Code, cmd *pb.Command) {
		t.Helper()
		cmd.Format = m.Format()
		if out := m.Apply(cmd); Code(out.GetCode()) != want {
			t.Fatalf("%v: got %v, want %v", cmd, out, want)
		}
	}
	join := func(want Code, id, name, predecessor string) {
		t.Helper()
		apply(want, &pb.Command{Do: &pb.Command_UseToken{UseToken: &pb.UseToken{
			Id: "t", SecretDigest: digest, Member: &pb.Member{Id: id, Name: name, Format: MaxFormat}, Predecessor: predecessor,
		}}})
	}
	apply(Done, &pb.Command{Do: &pb.Command_PutToken{PutToken: &pb.PutToken{Id: "t", SecretDigest: digest, ExpiresNs: 9, Uses: 9}}})
	join(Done, "n-1", "gw1", "")
	join(Done, "n-2", "gw2", "")
	m.SetVoters([]string{"n-1", "n-2"})
	apply(Done, &pb.Command{Do: &pb.Command_SetRole{SetRole: &pb.SetRole{Id: "n-2", Role: string(cluster.Voter)}}})
	before := m.Members()

	join(CodeFormat, "n-3", "gw2", "n-2")
	apply(Done, &pb.Command{Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: UnattendedFormat}}})
	join(CodeNameTaken, "n-3", "gw1", "n-2")
	if got := m.Members(); !slices.Equal(got, before) {
		t.Fatalf("a refused join changed the members: %+v", got)
	}

	join(Done, "n-3", "gw2", "n-2")
	join(Done, "n-3", "gw2", "n-2") // the answer was lost
	join(CodePlaceTaken, "n-4", "gw4", "n-2")
	got := m.Members()
	if len(got) != 2 || got[1].ID != "n-3" || got[1].Name != "gw2" || got[1].Wish != cluster.Voter || !got[1].SucceedsVoter {
		t.Errorf("members: %+v", got)
	}
	if len(m.Tokens(0)) != 1 {
		t.Error("the token was revoked")
	}
}
