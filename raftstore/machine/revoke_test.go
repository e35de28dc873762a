package machine

import (
	"bytes"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func putToken(id string, uses uint32) *pb.Command {
	return &pb.Command{Format: Format, TimeNs: 1, Do: &pb.Command_PutToken{PutToken: &pb.PutToken{
		Id: id, SecretDigest: make([]byte, manifest.DigestSize), Uses: uses, ExpiresNs: 100,
	}}}
}

func joinWith(token, id string) *pb.Command {
	return &pb.Command{Format: Format, TimeNs: 2, Do: &pb.Command_UseToken{UseToken: &pb.UseToken{
		Id: token, SecretDigest: make([]byte, manifest.DigestSize), Member: &pb.Member{Id: id, Name: id, Format: MaxFormat},
	}}}
}

func revoke(id string) *pb.Command {
	return &pb.Command{Format: Format, Do: &pb.Command_RevokeToken{RevokeToken: &pb.RevokeToken{Id: id}}}
}

func removal(id string) *pb.Command {
	return &pb.Command{Format: Format, Do: &pb.Command_RemoveMember{RemoveMember: &pb.RemoveMember{Id: id}}}
}

// modern is a machine with the newest format.
func modern(t *testing.T) *Machine {
	t.Helper()
	m := founded()
	for _, id := range []string{"n-1", "n-2", "n-3"} {
		mustDo(t, m, knowing(id, MaxFormat))
	}
	mustDo(t, m, raise(MaxFormat))
	return m
}

// A removed node may have kept a token. Tokens from before the removal admit no node.
func TestARemovalRevokesAllTokens(t *testing.T) {
	m := modern(t)
	mustDo(t, m, putToken("a", 5))
	mustDo(t, m, joinWith("a", "n-4"))
	mustDo(t, m, removal("n-3"))
	wantCode(t, m.Apply(joinWith("a", "n-5")), CodeTokenUnknown)
	if open := m.Tokens(1); len(open) != 0 {
		t.Errorf("open tokens %+v", open)
	}
	mustDo(t, m, putToken("b", 1))
	mustDo(t, m, removal("n-3")) // a retry revokes nothing
	mustDo(t, m, joinWith("b", "n-5"))
	if once := snapshotOf(t, m); !bytes.Equal(once, snapshotOf(t, restored(t, once))) {
		t.Error("the snapshot differs")
	}
}

// In a mixed cluster, a removal revokes no tokens, because the oldest version does not do so.
func TestRevocationWaitsForItsFormat(t *testing.T) {
	m := founded()
	mustDo(t, m, putToken("a", 5))
	wantCode(t, m.Apply(revoke("a")), CodeFormat)
	mustDo(t, m, removal("n-3"))
	mustDo(t, m, joinWith("a", "n-4"))
}

func TestATokenIsRevokedAlone(t *testing.T) {
	m := modern(t)
	mustDo(t, m, putToken("a", 2))
	mustDo(t, m, putToken("b", 1))
	mustDo(t, m, joinWith("a", "n-4"))
	if open := m.Tokens(99); len(open) != 2 || open[0].ID != "a" || open[0].Uses != 2 || len(open[0].UsedBy) != 1 || open[0].UsedBy[0] != "n-4" {
		t.Errorf("open tokens %+v", open)
	}
	if open := m.Tokens(100); len(open) != 0 {
		t.Errorf("expired tokens %+v", open)
	}
	mustDo(t, m, revoke("a"))
	mustDo(t, m, revoke("a"))
	wantCode(t, m.Apply(joinWith("a", "n-5")), CodeTokenUnknown)
	if _, ok := m.Member("n-4"); !ok {
		t.Error("the node that joined with the token is no member any more")
	}
	mustDo(t, m, joinWith("b", "n-5"))
}
