package pair

import (
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

// The tail of an incarnation that began without an operator describes the log on which it rests. It has
// one zero bit, the low 19 bits of the last index, 8 bits of a hash of the Raft members, and 4 random bits.
// Incarnation.Next never returns such a tail.
const (
	operatorBit  = 1 << 31
	indexShift   = 12
	indexMask    = 1<<19 - 1
	membersShift = 4
	membersBits  = 0xff << membersShift
)

// maxBehind is how many entries a log can lack and still count as older than a takeover. The index wraps
// around, and in doubt a node keeps its log.
const maxBehind = 1 << 16

// takeoverFormat is the log format from which no member can choose such a tail by chance.
const takeoverFormat = 7

// leaderTimeout is how long a node with an older log waits for its own leader before it follows a takeover.
const leaderTimeout = time.Minute

// View is what a node knows from its own log.
type View struct {
	Self        cluster.NodeID
	Incarnation cluster.Incarnation
	Format      uint32
	Servers     []cluster.Member // of Raft
	Last        uint64           // the index of the last entry
}

// Log is what a View needs of the log.
type Log interface {
	Servers() ([]cluster.Member, error)
	Extent() (term, applied, last uint64)
	Format() uint32
}

// ViewOf reads a log. storedFormat is its format on disk, because a node without a leader applies no entry.
func ViewOf(log Log, self cluster.NodeID, in cluster.Incarnation, storedFormat uint32) (View, error) {
	servers, err := log.Servers()
	_, _, last := log.Extent()
	return View{Self: self, Incarnation: in, Format: max(log.Format(), storedFormat), Servers: servers, Last: last}, err
}

func (v View) membersTag() cluster.Incarnation {
	var ids []string
	for _, m := range v.Servers {
		ids = append(ids, string(m.ID))
	}
	slices.Sort(ids)
	return cluster.Incarnation(sha256.Sum256([]byte(strings.Join(ids, ",")))[0]) << membersShift
}

func (v View) voters() []cluster.Member {
	return slices.DeleteFunc(slices.Clone(v.Servers), func(m cluster.Member) bool { return m.Role != cluster.Voter })
}

// leadsAlone reports whether the node is the only voter. Its quorum then proves nothing, because a restored voter has one, too.
func (v View) leadsAlone() bool {
	voters := v.voters()
	return len(voters) == 1 && voters[0].ID == v.Self
}

// Takeover returns the incarnation with which the node replaces the only voter by itself.
func (v View) Takeover() cluster.Incarnation {
	const described = operatorBit | indexMask<<indexShift | membersBits
	return v.Incarnation.Next()&^described | cluster.Incarnation(v.Last&indexMask)<<indexShift | v.membersTag()
}

// contradicts reports whether a newer incarnation is a takeover that rests on another membership than the node's.
func (v View) contradicts(theirs cluster.Incarnation) bool {
	if v.Format < takeoverFormat || theirs&operatorBit != 0 || theirs.Number() <= v.Incarnation.Number() || len(v.Servers) < 2 {
		return false
	}
	return len(v.Servers) > 2 && len(v.voters()) > 1 || theirs.Number() == v.Incarnation.Number()+1 && v.membersTag() != theirs&membersBits
}

// ahead reports whether the node's log is longer than the one on which a takeover rests.
func (v View) ahead(takeover cluster.Incarnation) bool {
	return (uint64(takeover>>indexShift)-v.Last)&indexMask > maxBehind
}

// Outgrew reports whether the node keeps its log, because the incarnation is a takeover by a member that has
// missed a change of the members. leaderless is how long the node has known no leader.
func (v View) Outgrew(theirs cluster.Incarnation, leaderless time.Duration) bool {
	return v.contradicts(theirs) && (v.ahead(theirs) || leaderless < leaderTimeout && !v.leadsAlone())
}

// Overrules reports whether a node with a quorum tells the nodes of a takeover to return.
func (v View) Overrules(theirs cluster.Incarnation) bool {
	return v.contradicts(theirs) && v.ahead(theirs) && !v.leadsAlone()
}

// MayReturnTo reports whether the node gives its incarnation up when a node of the former one overrules it.
// An operator's recovery stays, and so does a cluster that has got a majority of its own.
func (v View) MayReturnTo(former cluster.Incarnation) bool {
	return v.Incarnation&operatorBit == 0 && former.Number()+1 == v.Incarnation.Number() && len(v.voters()) <= 2
}
