package recommit

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// The simulator tries random decisions. These tests have the cases that it does not reach.

// afterARemoval returns a comparison whose old log has removed gw4, replaced the CA and added a target.
func afterARemoval() Comparison {
	old := machine.Decisions{
		Format: machine.MaxFormat, Removed: []string{"gw4"}, NewestCA: &pb.Authority{CertPem: []byte("new")},
		Targets: []cluster.Target{{Name: "dmz"}},
		Times:   machine.DecisionTimes{machine.AuthoritySubject: 5, machine.TargetSubject("dmz"): 5},
	}
	present := machine.Decisions{Format: machine.MaxFormat, Members: []cluster.Member{{ID: "gw1"}, {ID: "gw3"}, {ID: "gw4"}}}
	return Comparison{Old: old, Present: present, Self: "gw3"}
}

func TestWhichDecisionsReturn(t *testing.T) {
	start := func(cause pb.IncarnationStart_Cause, founder string) []*pb.IncarnationStart {
		return []*pb.IncarnationStart{{Incarnation: 2, Cause: cause, Founder: founder}}
	}
	for name, c := range map[string]struct {
		change func(*Comparison)
		want   []string
	}{
		"the CA waits for the removal": {func(*Comparison) {}, []string{"remove_member", "put_target"}},
		"the CA follows the removal": {
			func(c *Comparison) { c.Present.Members, c.Present.Removed = c.Present.Members[:2], c.Old.Removed },
			[]string{"put_authority", "put_target"},
		},
		"a takeover chooses nothing": {
			func(c *Comparison) { c.Present.Starts = start(pb.IncarnationStart_TAKEOVER, "gw1") }, []string{"remove_member", "put_target"},
		},
		"a recovery chooses the settings": {
			func(c *Comparison) { c.Present.Starts = start(pb.IncarnationStart_RECOVER, "gw1") }, []string{"remove_member"},
		},
		"the removed node has founded the cluster": {
			func(c *Comparison) { c.Present.Starts = start(pb.IncarnationStart_RECOVER, "gw4") }, nil,
		},
		"the old log is a test of a backup": {func(c *Comparison) { c.Old.Starts = start(pb.IncarnationStart_BACKUP, "gw3") }, nil},
	} {
		comparison := afterARemoval()
		c.change(&comparison)

		access, _ := comparison.Access()
		settings, _ := comparison.Settings()
		if got := lists.Map(slices.Concat(access, settings), nameOf); !slices.Equal(got, c.want) {
			t.Errorf("%s: the commands are %q, want %q", name, got, c.want)
		}
	}
}

func TestWithoutTimesTheCertificatesTellTheNewerCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logs [2]machine.Decisions
		for i := range logs {
			cert, key, err := transport.NewCA("c-1")
			if err != nil {
				t.Fatal(err)
			}
			logs[i].NewestCA = &pb.Authority{CertPem: cert, KeyPem: key}
			time.Sleep(time.Hour)
		}

		earlier, later := logs[0], logs[1]
		if !(Comparison{Old: later, Present: earlier}).hasNewerCA() || (Comparison{Old: earlier, Present: later}).hasNewerCA() {
			t.Error("want that only the later CA replaces the other")
		}
	})
}

func TestARemovedNodeRemovesItselfLast(t *testing.T) {
	c := afterARemoval()
	c.Old.Removed = []string{"gw3", "gw4"}

	var order []string
	for next := c.removals(); len(next) > 0; next = c.removals() {
		id := next[0].GetRemoveMember().GetId()
		order = append(order, id)
		c.Present.Members = slices.DeleteFunc(c.Present.Members, func(m cluster.Member) bool { return string(m.ID) == id })
	}
	if want := []string{"gw4", "gw3"}; !slices.Equal(order, want) {
		t.Errorf("it removes %q, want %q", order, want)
	}
}

func TestSecretsAfterARestore(t *testing.T) {
	const (
		revoke = 0
		now    = int64(100 * time.Hour)
	)
	// logAfter sets secrets, each with a long overlap. The first one is in the snapshot.
	logAfter := func(from time.Duration, secrets ...byte) *machine.Machine {
		m := machine.NewMachine()
		m.Apply(&pb.Command{Format: 1, Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: machine.MaxFormat}}})
		for i, secret := range append([]byte{1}, secrets...) {
			key := slices.Repeat([]byte{secret}, 32)
			put := &pb.PutSecret{JoinKey: key, MemberKey: key, OverlapNs: 2 * now}
			cmd := &pb.Command{Format: 1, TimeNs: 1 + int64(i)*int64(from), Do: &pb.Command_PutSecret{PutSecret: put}}
			if secret == revoke {
				cmd.Do = &pb.Command_RevokeSecrets{RevokeSecrets: &pb.RevokeSecrets{}}
			}
			m.Apply(cmd)
		}
		return m
	}

	for name, c := range map[string]struct{ lost, later, want []byte }{
		"nothing was lost":                          {nil, nil, []byte{1}},
		"a rotation keeps its overlap":              {[]byte{2}, nil, []byte{1, 2}},
		"a revocation":                              {[]byte{revoke}, nil, nil},
		"a revocation and a new secret":             {[]byte{revoke, 2}, nil, []byte{2}},
		"the operator has set the new secret again": {[]byte{revoke, 2}, []byte{2}, []byte{2}},
		"the operator has set another secret":       {[]byte{revoke, 2}, []byte{3}, []byte{3}},
		"each log has one revocation":               {[]byte{revoke, 2}, []byte{revoke}, nil},
		"the operator has revoked all since":        {[]byte{2}, []byte{revoke}, nil},
	} {
		old, present := logAfter(time.Minute, c.lost...), logAfter(time.Hour, c.later...)
		for range 5 {
			for _, cmd := range (Comparison{Old: old.Decisions(), Present: present.Decisions(), Now: now}).secrets() {
				cmd.Format = 1
				present.Apply(cmd)
			}
		}

		working := lists.Collect(present.Secrets().GetSecrets(), func(s *pb.StoredSecret) (byte, bool) {
			return s.GetJoinKey()[0], machine.SecretErr(s, now) == nil
		})
		if !slices.Equal(working, c.want) {
			t.Errorf("%s: the secrets %v work, want %v", name, working, c.want)
		}
	}
}
