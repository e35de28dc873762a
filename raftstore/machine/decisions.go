package machine

import (
	"bytes"
	"maps"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Decisions is the part of the state that operators choose. Package recommit compares that of two logs.
type Decisions struct {
	Format      uint32
	Incarnation cluster.Incarnation
	Starts      []*pb.IncarnationStart

	Members   []cluster.Member
	Forgotten []cluster.Member
	Removed   []string // ids, sorted
	Tokens    []Token  // by id, with those that are used up or have expired
	Secrets   *pb.StoredSecrets

	Authorities Authorities
	NewestCA    *pb.Authority // the incoming CA, or else the one that signs; without a cross certificate

	Trees       []TreeInfo
	EndedTrees  []string
	Rules       *pb.ClusterRules
	RuleChanges []*pb.RuleChange
	Targets     []cluster.Target

	Times DecisionTimes
}

// Decisions returns them as of one place in the log. The caller must not change them.
func (m *Machine) Decisions() Decisions {
	s := m.Freeze().Machine()
	d := Decisions{
		Format: s.format, Incarnation: s.incarnation, Starts: s.Starts(),
		Members: s.Members(), Forgotten: s.Forgotten(), Removed: slices.Sorted(maps.Keys(s.removed)),
		Tokens: s.allTokens(), Secrets: s.secrets, Authorities: s.Authorities(),
		Trees: s.Trees(), Rules: s.rules, RuleChanges: s.ruleChanges, Targets: s.Targets(), Times: s.decided,
	}

	d.EndedTrees = lists.Filter(slices.Sorted(maps.Keys(s.trees)), func(name string) bool { return s.trees[name].ended })
	d.NewestCA = &pb.Authority{CertPem: d.Authorities.Signing.Cert, KeyPem: d.Authorities.Key}
	if d.Authorities.Incoming {
		d.NewestCA = &pb.Authority{CertPem: s.also.GetCertPem(), KeyPem: s.also.GetKeyPem()}
	}
	return d
}

// Lacks reports whether d cannot have followed from an earlier state of the same log, because it lacks one of its decisions.
func (d Decisions) Lacks(earlier Decisions) bool {
	for subject, at := range earlier.Times {
		if d.Times.Lacks(subject, at) {
			return true
		}
	}

	lacksRemoval := slices.ContainsFunc(earlier.Removed, func(id string) bool {
		_, isRemoved := slices.BinarySearch(d.Removed, id)
		return !isRemoved
	})
	return lacksRemoval || d.lacksSecrets(earlier.Secrets) || d.lacksRules(earlier.RuleChanges)
}

// lacksSecrets relies on ended secrets staying in the list.
func (d Decisions) lacksSecrets(earlier *pb.StoredSecrets) bool {
	isUnknown := func(was *pb.StoredSecret) bool {
		isSame := func(is *pb.StoredSecret) bool { return bytes.Equal(is.GetJoinKey(), was.GetJoinKey()) }
		return !slices.ContainsFunc(d.Secrets.GetSecrets(), isSame)
	}
	return d.Secrets.GetRevocations() < earlier.GetRevocations() || slices.ContainsFunc(earlier.GetSecrets(), isUnknown)
}

func (d Decisions) lacksRules(earlier []*pb.RuleChange) bool {
	if len(earlier) == 0 {
		return false
	}

	last := earlier[len(earlier)-1]
	same, isKept := lists.Find(d.RuleChanges, func(c *pb.RuleChange) bool { return c.GetVersion() == last.GetVersion() })
	return d.Rules.GetVersion() < last.GetVersion() || isKept && same.GetPut().GetId() != last.GetPut().GetId()
}

// rememberLost applies a Remember. It leaves out the nodes that the state knows by now.
func (s *state) rememberLost(r *pb.Remember) *pb.Outcome {
	if !s.has(DecisionsFormat) {
		return refuse(CodeFormat, "the log's format is too old to remember an abandoned log")
	}
	if !validRemember(r) {
		return refuse(CodeMalformed, "a node needs an id, a name and a key of at most %d bytes, and a decision a plain subject", maxName)
	}

	for _, id := range r.GetRemoved() {
		if s.isStranger(id) {
			s.removed[id] = true
		}
	}
	for _, m := range r.GetForgotten() {
		if s.isStranger(m.GetId()) {
			s.rememberKey(m)
		}
	}
	for _, t := range r.GetTimes() {
		s.noteTime(t.GetSubject(), t.GetTimeNs())
	}
	for _, use := range r.GetUses() {
		t := s.tokens[use.GetToken()]
		hasUsesLeft := t != nil && len(t.usedBy) < int(t.put.GetUses())
		if hasUsesLeft {
			t.usedBy = lists.AppendNew(t.usedBy, use.GetNode())
		}
	}
	return accepted()
}

// validRemember reports whether a snapshot can hold all that the command has.
func validRemember(r *pb.Remember) bool {
	names := slices.Clone(r.GetRemoved())
	for _, m := range r.GetForgotten() {
		names = append(names, m.GetId(), m.GetName(), m.GetKey())
	}
	for _, use := range r.GetUses() {
		names = append(names, use.GetNode())
	}

	hasBadName := slices.ContainsFunc(names, func(name string) bool { return !validName(name) })
	hasBadSubject := slices.ContainsFunc(r.GetTimes(), func(t *pb.DecisionTime) bool { return !validSetting(t.GetSubject()) })
	return !hasBadName && !hasBadSubject
}

// isStranger reports whether the state has no record of a node.
func (s *state) isStranger(id string) bool {
	return s.members[id] == nil && s.findForgotten(id) == nil && !s.removed[id]
}
