package pair

import (
	"crypto/sha256"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

// The tail of an incarnation that began without an operator has 4 zero bits, 8 bits that name the replaced
// voter, and 20 random bits. Incarnation.Next never returns such a tail.
const (
	operatorBits = 0xf << 28
	voterShift   = 20
	voterBits    = 0xff << voterShift
)

// TakeoverFormat is the log format from which no member can choose such a tail by chance.
const TakeoverFormat = 7

// leaderTimeout is how long a node without a vote waits for its own leader before it follows a takeover.
const leaderTimeout = time.Minute

func voterTag(id cluster.NodeID) cluster.Incarnation {
	return cluster.Incarnation(sha256.Sum256([]byte(id))[0]) << voterShift
}

// Takeover returns the incarnation after i with which a member replaces the only voter by itself.
func Takeover(i cluster.Incarnation, voter cluster.NodeID) cluster.Incarnation {
	return i.Next()&^(operatorBits|voterBits) | voterTag(voter)
}

// View is what a node knows when it hears of a newer incarnation.
type View struct {
	Self        cluster.NodeID
	Incarnation cluster.Incarnation
	Servers     []cluster.Member // of Raft, by its own log
	Leaderless  time.Duration
}

// Outgrew reports whether the node keeps its log, because the incarnation is a takeover by a member that has
// missed a change of the voters. from is the member that has announced it.
func (v View) Outgrew(theirs cluster.Incarnation, from cluster.NodeID) bool {
	if theirs&operatorBits != 0 || theirs.Number() != v.Incarnation.Number()+1 {
		return false
	}
	voters := slices.DeleteFunc(slices.Clone(v.Servers), func(m cluster.Member) bool { return m.Role != cluster.Voter || m.ID == from })
	if len(voters) == 0 || len(voters) == 1 && voterTag(voters[0].ID) == theirs&voterBits {
		return false
	}
	return v.Leaderless < leaderTimeout || cluster.Contains(voters, v.Self) && voterTag(v.Self) != theirs&voterBits
}
