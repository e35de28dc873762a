package machine

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// inFormat returns a machine with a CA and one member, n-1.
func inFormat(t *testing.T, format uint32) *Machine {
	t.Helper()
	m := NewMachine()
	identity := &pb.InitCluster{ClusterId: "c-1", CaCertPem: ca("first"), CaKeyPem: []byte("key")}
	mustDo(t, m, &pb.Command{Format: Format, Do: &pb.Command_InitCluster{InitCluster: identity}})
	mustDo(t, m, knowing("n-1", format))
	mustDo(t, m, raise(format))
	return m
}

func remembering(r *pb.Remember) *pb.Command {
	return &pb.Command{Format: Format, Do: &pb.Command_Remember{Remember: r}}
}

func decideOnTarget(t *testing.T, m *Machine, at int64) {
	t.Helper()
	put := &pb.PutTarget{Name: "dmz", Address: "dmz:1", Delete: "held"}
	mustDo(t, m, &pb.Command{Format: Format, TimeNs: at, Do: &pb.Command_PutTarget{PutTarget: put}})
}

func TestDecisionsGetTimesFromTheirFormatOn(t *testing.T) {
	for _, format := range []uint32{DecisionsFormat - 1, DecisionsFormat} {
		m := inFormat(t, format)
		decideOnTarget(t, m, 50)
		decideOnTarget(t, m, 20) // from a clock that is behind
		mustDo(t, m, putCA("second"))
		mustDo(t, m, putToken("k-1", 1))
		mustDo(t, m, revoke("k-1"))

		times := restored(t, snapshotOf(t, m)).Decisions().Times
		subjects, want := slices.Sorted(maps.Keys(times)), []string{AuthoritySubject, TargetSubject("dmz"), TokenSubject("k-1")}
		switch {
		case format < DecisionsFormat && len(times) > 0:
			t.Errorf("format %d has the times %v, which an earlier version would not have", format, times)
		case format == DecisionsFormat && (!slices.Equal(subjects, want) || times[TargetSubject("dmz")] != 51):
			t.Errorf("the times are %v, want %q, and 51 for the target", times, want)
		}
	}
}

func TestADroppedTimeLetsNoOlderDecisionReturn(t *testing.T) {
	m := inFormat(t, DecisionsFormat)
	decideOnTarget(t, m, 10)
	later := &pb.Remember{}
	for i := range maxDecisionTimes {
		later.Times = append(later.Times, &pb.DecisionTime{Subject: fmt.Sprint(i), TimeNs: 20})
	}
	mustDo(t, m, remembering(later))

	times := m.Decisions().Times
	if len(times) != maxDecisionTimes || times.Lacks(TargetSubject("dmz"), 5) || !times.Lacks(TargetSubject("dmz"), 30) {
		t.Errorf("of %d times, want %d that lack only the later decision", len(times), maxDecisionTimes)
	}
}

func TestRememberChangesOnlyStrangers(t *testing.T) {
	m := inFormat(t, DecisionsFormat)
	mustDo(t, m, remembering(&pb.Remember{
		Removed:   []string{"n-1", "n-2"},
		Forgotten: []*pb.Member{{Id: "n-2", Name: "gw2", Key: "two"}, {Id: "n-3", Name: "gw3", Key: "three"}},
	}))

	if removed := m.Decisions().Removed; !slices.Equal(removed, []string{"n-2"}) {
		t.Errorf("%q are removed, want only n-2", removed)
	}
	if m.MayReturn("n-2", "two") || m.MayReturn("n-3", "other") || !m.MayReturn("n-3", "three") {
		t.Errorf("%v are forgotten, want that only n-3 may return, with its key", m.Forgotten())
	}

	wantCode(t, m.Apply(remembering(&pb.Remember{Removed: []string{"\x1b[2J"}})), CodeMalformed)
	wantCode(t, inFormat(t, DecisionsFormat-1).Apply(remembering(&pb.Remember{})), CodeFormat)
}

// A restore may lose nothing but one decision. The member that has it must notice that in a digest, and in a snapshot.
func TestAStateWithoutADecisionDiffers(t *testing.T) {
	key := make([]byte, secretKeySize)
	rules := &pb.PutRules{Tree: "server", Id: "r-1"}
	target := &pb.PutTarget{Name: "dmz", Address: "dmz:2", Delete: "no"}

	for name, decision := range map[string]*pb.Command{
		"a revoked token":  revoke("k-1"),
		"a removal":        remembering(&pb.Remember{Removed: []string{"n-2"}}),
		"a revoked secret": {Format: Format, Do: &pb.Command_RevokeSecrets{RevokeSecrets: &pb.RevokeSecrets{}}},
		"a new secret":     {Format: Format, TimeNs: 1, Do: &pb.Command_PutSecret{PutSecret: &pb.PutSecret{JoinKey: key, MemberKey: key}}},
		"a rule":           {Format: Format, Do: &pb.Command_PutRules{PutRules: rules}},
		"a changed target": {Format: Format, Do: &pb.Command_PutTarget{PutTarget: target}},
	} {
		intact := inFormat(t, DecisionsFormat)
		mustDo(t, intact, addTree("server"))
		mustDo(t, intact, putToken("k-1", 1))
		decideOnTarget(t, intact, 10)
		older := restored(t, snapshotOf(t, intact))
		mustDo(t, intact, decision)

		if !older.Decisions().Lacks(intact.Decisions()) || older.ClusterDigest() == intact.ClusterDigest() {
			t.Errorf("%s: the state without it passes for the same", name)
		}
		if intact.Decisions().Lacks(older.Decisions()) {
			t.Errorf("%s: the state with it passes for another past", name)
		}
	}
}
