package recommit

import (
	"bytes"
	"math"

	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// secrets returns the next command after which no join secret works for longer than in the old log, and the newest one works.
func (c Comparison) secrets() []*pb.Command {
	old, present := c.Old.Secrets, c.Present.Secrets
	current := currentSecret(present)

	// A revocation would also end a secret that was set since, and for good.
	isRevocationLost := current == nil && old.GetRevocations() > present.GetRevocations()
	if isRevocationLost || isRevoked(old, current) {
		revokedAt := max(c.Old.Times[machine.RevocationSubject], 1) // the present time would also keep the old log's later secret out
		return []*pb.Command{{TimeNs: revokedAt, Do: &pb.Command_RevokeSecrets{RevokeSecrets: &pb.RevokeSecrets{}}}}
	}

	newest := c.newestSecret()
	if newest == nil {
		return nil
	}

	end, isEndLost := c.earliestLostEnd(newest)
	if newest == current && !isEndLost {
		return nil
	}

	put := &pb.PutSecret{JoinKey: newest.GetJoinKey(), MemberKey: newest.GetMemberKey()}
	if isEndLost {
		put.OverlapNs = max(0, end-newest.GetSetNs())
	}
	return []*pb.Command{{TimeNs: newest.GetSetNs(), Do: &pb.Command_PutSecret{PutSecret: put}}}
}

// newestSecret returns the secret that should be the cluster's current one, or nil.
func (c Comparison) newestSecret() *pb.StoredSecret {
	old, present := c.Old.Secrets, c.Present.Secrets
	lost, current := currentSecret(old), currentSecret(present)

	hasLaterRevocation := c.Present.Times[machine.RevocationSubject] > lost.GetSetNs() || present.GetRevocations() > old.GetRevocations()
	isRevokedSince := isRevoked(present, lost) || hasLaterRevocation
	isNewer := lost.GetSetNs() > current.GetSetNs() && !bytes.Equal(lost.GetJoinKey(), current.GetJoinKey())
	if isNewer && !isRevokedSince {
		return lost
	}
	return current
}

// earliestLostEnd returns the earliest time at which the old log has ended a secret that works for longer in the cluster.
func (c Comparison) earliestLostEnd(except *pb.StoredSecret) (end int64, isLost bool) {
	end = math.MaxInt64
	for _, is := range c.Present.Secrets.GetSecrets() {
		if is == except || machine.SecretErr(is, c.Now) != nil {
			continue
		}

		was := findSecret(c.Old.Secrets, is)
		hasEnd := was.GetEndsNs() != 0 && was.GetSetNs() == is.GetSetNs()
		switch {
		case isRevoked(c.Old.Secrets, is):
			return 0, true
		case hasEnd && (is.GetEndsNs() == 0 || was.GetEndsNs() < is.GetEndsNs()):
			end, isLost = min(end, was.GetEndsNs()), true
		}
	}
	return end, isLost
}

// currentSecret returns the secret that has no end, or nil.
func currentSecret(all *pb.StoredSecrets) *pb.StoredSecret {
	current, _ := lists.Find(all.GetSecrets(), func(s *pb.StoredSecret) bool { return len(s.GetMemberKey()) > 0 && s.GetEndsNs() == 0 })
	return current
}

// findSecret returns what a log has of another log's secret, or nil.
func findSecret(all *pb.StoredSecrets, secret *pb.StoredSecret) *pb.StoredSecret {
	found, _ := lists.Find(all.GetSecrets(), func(s *pb.StoredSecret) bool { return bytes.Equal(s.GetJoinKey(), secret.GetJoinKey()) })
	return found
}

func isRevoked(all *pb.StoredSecrets, secret *pb.StoredSecret) bool {
	found := findSecret(all, secret)
	return found != nil && len(found.GetMemberKey()) == 0
}
