package machine

import (
	"cmp"
	"crypto/subtle"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// revocationFormat is the format in which a token can be revoked, and in which
// the removal of a member voids all tokens.
const revocationFormat feature = 3

const (
	// tokenGrace is how long an expired token is remembered, so that a joiner
	// learns that it has expired.
	tokenGrace = int64(24 * time.Hour)
	// maxTokens bounds the number of stored tokens.
	maxTokens = 1024
)

// token is a join token with the nodes that have joined with it.
type token struct {
	put    *pb.PutToken
	usedBy []string // node ids, in the order in which they joined
}

// Token is a join token as the log knows it, without its secret.
type Token struct {
	ID      string
	Expires int64    // Unix time in nanoseconds
	Uses    int      // how many nodes may join with it
	UsedBy  []string // ids of the nodes that have joined with it
}

// IsOpen reports whether the token lets a node in at a time.
func (t Token) IsOpen(now int64) bool { return t.Expires > now && len(t.UsedBy) < t.Uses }

// Tokens lists the tokens that still let a node in at a time, by id.
func (m *Machine) Tokens(now int64) (open []Token) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return lists.Filter(m.allTokens(), func(t Token) bool { return t.IsOpen(now) })
}

func (s *state) allTokens() []Token {
	return lists.Map(slices.Sorted(maps.Keys(s.tokens)), func(id string) Token {
		t := s.tokens[id]
		return Token{ID: id, Expires: t.put.GetExpiresNs(), Uses: int(t.put.GetUses()), UsedBy: slices.Clone(t.usedBy)}
	})
}

// revokeToken voids a token. A token that is not known any more is no error,
// because a command may be repeated.
func (s *state) revokeToken(r *pb.RevokeToken) *pb.Outcome {
	if !s.has(revocationFormat) {
		return refuse(CodeFormat, "the log's format is too old to revoke a token: upgrade the members that `gatesync status` names")
	}
	s.endToken(r.GetId())
	return accepted()
}

// endToken deletes a token, and records that it has ended.
func (s *state) endToken(id string) {
	if t, ok := s.tokens[id]; ok {
		s.noteTime(TokenSubject(id), t.put.GetExpiresNs())
		delete(s.tokens, id)
	}
}

func (s *state) endTokens() {
	for _, id := range slices.Sorted(maps.Keys(s.tokens)) {
		s.endToken(id)
	}
}

func validToken(p *pb.PutToken) bool {
	return validName(p.GetId()) && len(p.GetSecretDigest()) == manifest.DigestSize && p.GetUses() > 0
}

// putToken adds a token. A token whose id exists changes nothing.
func (s *state) putToken(p *pb.PutToken, now int64) *pb.Outcome {
	if !validToken(p) {
		return refuse(CodeMalformed, "a token needs an id, a digest of its secret and at least one use")
	}
	if len(p.GetJoinKey()) > 0 && s.has(secretsFormat) {
		if o := secretOutcome(s.findSecret(p.GetJoinKey()), now); o.GetCode() != uint32(Done) {
			return o
		}
	}
	s.pruneTokens(now)
	if _, ok := s.tokens[p.GetId()]; ok {
		return accepted()
	}
	for len(s.tokens) >= maxTokens {
		oldest := slices.MinFunc(slices.Sorted(maps.Keys(s.tokens)), func(a, b string) int {
			return cmp.Compare(s.tokens[a].put.GetExpiresNs(), s.tokens[b].put.GetExpiresNs())
		})
		delete(s.tokens, oldest)
	}
	s.tokens[p.GetId()] = &token{put: &pb.PutToken{
		Id: p.GetId(), SecretDigest: p.GetSecretDigest(), ExpiresNs: p.GetExpiresNs(), Uses: p.GetUses(),
	}}
	return accepted()
}

// useToken makes a joiner a member. The same node may use the same token again,
// because the first answer may have been lost.
func (s *state) useToken(u *pb.UseToken, now int64) *pb.Outcome {
	s.pruneTokens(now)
	t, refused := s.findToken(u.GetId(), u.GetSecretDigest())
	if refused != nil {
		return refused
	}
	id := u.GetMember().GetId()
	_, member := s.members[id]
	again := member && slices.Contains(t.usedBy, id)
	switch {
	case again:
		// A retry is accepted although the token has expired or is used up, and
		// it changes nothing. Every member can read the digest of the secret in
		// the log, and must not be able to change another node with it.
		return accepted()
	case member:
		return refuse(CodeMemberExists, "node %s is a member already; a token is for a new node", id)
	}
	if o := t.spent(now); o != nil {
		return o
	}
	if o := s.admit(u.GetMember(), u.GetPredecessor(), now); o != nil {
		return o
	}
	t.usedBy = append(t.usedBy, id)
	return accepted()
}

// CheckToken returns the error with which the cluster would refuse a token that a node
// shows. It does not use the token. A node that has joined with it may show it again.
func (m *Machine) CheckToken(id string, secretDigest []byte, node string, now int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, refused := m.findToken(id, secretDigest)
	if refused == nil && !slices.Contains(t.usedBy, node) {
		refused = t.spent(now)
	}
	return OutcomeErr(refused)
}

// findToken returns the token with that id, or the refusal if the secret is not the
// token's.
func (s *state) findToken(id string, secretDigest []byte) (*token, *pb.Outcome) {
	t, ok := s.tokens[id]
	if !ok {
		return nil, refuse(CodeTokenUnknown, "this token is not known (or expired long ago); make a new one with gatesync token")
	}
	if subtle.ConstantTimeCompare(t.put.GetSecretDigest(), secretDigest) != 1 {
		return nil, refuse(CodeTokenSecret, "the token's secret is wrong; copy the whole token again")
	}
	return t, nil
}

// spent returns the refusal of a token that lets no further node in, else nil.
func (t *token) spent(now int64) *pb.Outcome {
	switch {
	case t.put.GetExpiresNs() <= now:
		return refuse(CodeTokenExpired, "the token expired %s ago; make a new one with gatesync token",
			time.Duration(now-t.put.GetExpiresNs()).Round(time.Second))
	case len(t.usedBy) >= int(t.put.GetUses()):
		return refuse(CodeTokenUsedUp, "the token was used %d times, as often as it may be; make a new one with gatesync token", len(t.usedBy))
	}
	return nil
}

func (s *state) pruneTokens(now int64) {
	maps.DeleteFunc(s.tokens, func(_ string, t *token) bool {
		// The sum cannot overflow, because the times come from outside.
		e := t.put.GetExpiresNs()
		return e < now && uint64(now)-uint64(e) > uint64(tokenGrace)
	})
}
