package machine

import (
	"bytes"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// secretsFormat is the format in which a cluster can have a join secret.
const secretsFormat feature = UnattendedFormat

// secretKeySize is the size of both keys that are derived from a secret, in bytes.
const secretKeySize = 32

// Secrets returns what the cluster knows of its join secrets, which may be nil. Ended secrets
// stay in the list, so that they cannot come back unnoticed. The caller must not change the result.
func (m *Machine) Secrets() *pb.StoredSecrets {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.secrets
}

// SecretErr returns the error with which the cluster refuses a stored secret at a time, or nil.
func SecretErr(s *pb.StoredSecret, now int64) error { return OutcomeErr(secretOutcome(s, now)) }

func secretOutcome(s *pb.StoredSecret, now int64) *pb.Outcome {
	switch {
	case s == nil:
		return refuse(CodeSecret, "this is not the cluster's secret: use the one that it has, or replace that with `gatesync secret rotate`")
	case len(s.GetMemberKey()) == 0:
		return refuse(CodeSecret, "this secret was revoked, as by `remove --untrusted`, and cannot be used again: "+
			"make another with `gatesync secret new`, and set it with `gatesync secret rotate` on a member")
	case s.GetEndsNs() != 0 && s.GetEndsNs() <= now:
		return refuse(CodeSecret, "this secret was replaced by `gatesync secret rotate`: use the new one")
	}
	return accepted()
}

// findSecret returns nil if the cluster has never had the secret.
func (s *state) findSecret(joinKey []byte) *pb.StoredSecret {
	known, _ := lists.Find(s.secrets.GetSecrets(), func(k *pb.StoredSecret) bool { return bytes.Equal(k.GetJoinKey(), joinKey) })
	return known
}

// putSecret makes a secret the current one. The others end after the overlap, or earlier if
// they were to. So a repeated command extends nothing.
func (s *state) putSecret(p *pb.PutSecret, now int64) *pb.Outcome {
	known := s.findSecret(p.GetJoinKey())
	switch {
	case !s.has(secretsFormat):
		return refuseSecrets()
	case len(p.GetJoinKey()) != secretKeySize || len(p.GetMemberKey()) != secretKeySize ||
		now <= 0 || p.GetOverlapNs() < 0 || p.GetOverlapNs() > math.MaxInt64-now:
		return refuse(CodeMalformed, "a secret needs two keys and a possible overlap")
	case known != nil && (p.GetOnlyFirst() || len(known.GetMemberKey()) == 0):
		return secretOutcome(known, now)
	case p.GetOnlyFirst() && s.secrets != nil:
		// After a revocation, the untrusted node may know any secret that lies on the other nodes.
		return refuse(CodeSecret, "the cluster does not have this secret: set it with `gatesync secret rotate`")
	}
	next := &pb.StoredSecrets{Revocations: s.secrets.GetRevocations()} // a frozen snapshot may hold the old list
	for _, old := range s.secrets.GetSecrets() {
		if old == known {
			continue
		}
		if ends := now + p.GetOverlapNs(); old.GetEndsNs() == 0 || ends < old.GetEndsNs() {
			old = proto.CloneOf(old)
			old.EndsNs = ends
		}
		next.Secrets = append(next.Secrets, old)
	}
	if known == nil || known.GetEndsNs() != 0 {
		known = &pb.StoredSecret{JoinKey: p.GetJoinKey(), MemberKey: p.GetMemberKey(), SetNs: now}
	}
	next.Secrets = append(next.Secrets, known)
	s.secrets = next
	return accepted()
}

// revokeSecrets ends all secrets for good. It also ends all tokens, because a secret yields tokens.
func (s *state) revokeSecrets() *pb.Outcome {
	if !s.has(secretsFormat) {
		return refuseSecrets()
	}
	next := &pb.StoredSecrets{Revocations: s.secrets.GetRevocations() + 1}
	for _, old := range s.secrets.GetSecrets() {
		next.Secrets = append(next.Secrets, &pb.StoredSecret{JoinKey: old.GetJoinKey(), SetNs: old.GetSetNs()})
	}
	s.secrets = next
	s.endTokens()
	return accepted()
}

func refuseSecrets() *pb.Outcome {
	return refuse(CodeFormat, "a join secret needs log format %d: upgrade the members that `gatesync status` names", secretsFormat)
}

func validSecrets(all *pb.StoredSecrets) bool {
	return !slices.ContainsFunc(all.GetSecrets(), func(s *pb.StoredSecret) bool {
		return len(s.GetJoinKey()) != secretKeySize || len(s.GetMemberKey()) != secretKeySize && len(s.GetMemberKey()) != 0
	})
}
