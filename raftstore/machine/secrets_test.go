package machine

import (
	"bytes"
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func secretKey(name byte) []byte { return bytes.Repeat([]byte{name}, secretKeySize) }

func rotation(name byte, now, overlap int64) *pb.Command {
	return &pb.Command{Format: Format, TimeNs: now, Do: &pb.Command_PutSecret{PutSecret: &pb.PutSecret{
		JoinKey: secretKey(name), MemberKey: secretKey(name + 1), OverlapNs: overlap,
	}}}
}

// offered is the command of a node that starts with a secret.
func offered(name byte, now int64) *pb.Command {
	c := rotation(name, now, 0)
	c.GetPutSecret().OnlyFirst = true
	return c
}

func untrustedRemoval(id string) *pb.Command {
	c := removal(id)
	c.GetRemoveMember().Untrusted = true
	return c
}

// wantSecrets checks which of the secrets a, b and c yield a token, also after a snapshot.
func wantSecrets(t *testing.T, m *Machine, now int64, want string) {
	t.Helper()
	for _, m := range []*Machine{m, restored(t, snapshotOf(t, m))} {
		have := ""
		for _, name := range []byte("abc") {
			c := putToken("for-a-secret", 1)
			c.TimeNs, c.GetPutToken().JoinKey = now, secretKey(name)
			if OutcomeErr(m.Apply(c)) == nil {
				have += string(name)
			}
		}
		if have != want {
			t.Errorf("at %d the secrets %q work, want %q", now, have, want)
		}
	}
}

func TestRotationOverlaps(t *testing.T) {
	m := modern(t)
	wantSecrets(t, m, 1, "")
	mustDo(t, m, offered('a', 1))
	wantCode(t, m.Apply(offered('b', 2)), CodeSecret)
	frozen := m.Freeze()
	mustDo(t, m, rotation('b', 10, 20))
	mustDo(t, m, rotation('b', 25, 20)) // a repetition extends nothing
	mustDo(t, m, offered('a', 26))      // nor does a restart with the old secret
	wantSecrets(t, m, 29, "ab")
	wantSecrets(t, m, 30, "b")
	wantCode(t, m.Apply(offered('a', 31)), CodeSecret)
	mustDo(t, m, rotation('a', 40, 0)) // an operator may go back
	wantSecrets(t, m, 40, "a")
	if all := frozen.Machine().Secrets().GetSecrets(); len(all) != 1 || all[0].GetEndsNs() != 0 {
		t.Errorf("a frozen state has changed: %v", all)
	}
}

func TestAnUntrustedRemovalEndsSecretsForGood(t *testing.T) {
	m := modern(t)
	mustDo(t, m, rotation('a', 1, 0))
	mustDo(t, m, rotation('b', 2, 50))
	mustDo(t, m, removal("n-2"))
	wantSecrets(t, m, 3, "ab")
	mustDo(t, m, untrustedRemoval("n-3"))
	wantSecrets(t, m, 3, "")
	m = restored(t, snapshotOf(t, m))
	for _, c := range []*pb.Command{offered('b', 4), rotation('a', 4, 0), rotation('b', 4, 0), offered('c', 4)} {
		wantCode(t, m.Apply(c), CodeSecret)
	}
	mustDo(t, m, rotation('c', 5, 50))
	mustDo(t, m, untrustedRemoval("n-3")) // a retry revokes nothing
	wantSecrets(t, m, 6, "c")
}

func TestSecretsSurviveANewIncarnation(t *testing.T) {
	m := modern(t)
	mustDo(t, m, rotation('a', 1, 0))
	founder := &pb.Member{Id: "n-9", Name: "n-9", Format: MaxFormat}
	if err := m.Begin(&pb.BeginIncarnation{Incarnation: uint64(m.Incarnation()) + 1, Founder: founder}, "n-9", 2); err != nil {
		t.Fatal(err)
	}
	wantSecrets(t, m, 3, "a")
}

func TestSecretsWaitForTheirFormat(t *testing.T) {
	m := founded()
	wantCode(t, m.Apply(rotation('a', 1, 0)), CodeFormat)
	mustDo(t, m, untrustedRemoval("n-3"))
	if m.Secrets() != nil {
		t.Errorf("a state that older versions do not have: %v", m.Secrets())
	}
}
