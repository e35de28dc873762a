package syncer

import (
	"slices"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// The end of a nonce tells the other nodes about failovers. The log and earlier versions only compare
// nonces, so this works with each format that has mounts.
const (
	standbySuffix = "-standby" // Config.HasStandby
	failedSuffix  = "-failed-" // followed by Config.LeftFailed in Unix milliseconds
)

func (c *Config) nonceSuffix() (suffix string) {
	if c.HasStandby {
		suffix += standbySuffix
	}
	if !c.LeftFailed.IsZero() {
		suffix += failedSuffix + strconv.FormatInt(c.LeftFailed.UnixMilli(), 10)
	}
	return suffix
}

// failedAt returns the time of the failover that a nonce reports, or 0.
func failedAt(nonce string) int64 {
	_, text, _ := strings.Cut(nonce, failedSuffix)
	at, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return at
}

// failedBetween reports whether a node has failed over between two of its nonces. A failure that the
// earlier nonce already reports concerns another directory.
func failedBetween(earlier, later string) bool { return failedAt(later) > failedAt(earlier) }

// matesOfLastRun returns the nonces that this node saw before it opened the root. A backup may lack them.
func (s mountView) matesOfLastRun() []cluster.NodeNonce {
	if mine, _ := s.shares.Of(s.self); mine.Nonce != s.nonce && !failedBetween(mine.Nonce, s.nonce) {
		return s.withFailuresRead(mine.Sees)
	}
	return s.withFailuresRead(s.formerMates)
}

// nonceLeftBy returns the nonce that a node has left in this directory, and reports whether there is one.
func (s mountView) nonceLeftBy(id cluster.NodeID) (string, bool) {
	if nonce, ok := s.found[id]; ok {
		return nonce, true
	}
	mate, ok := lists.Find(s.formerMates, func(n cluster.NodeNonce) bool { return n.Node == id })
	return mate.Nonce, ok
}

// withFailuresRead returns mates, with the nonces beside the tree in place of those that report an earlier failure.
// A mate that has come here after a failure removes its nonce when it moves on.
func (s mountView) withFailuresRead(mates []cluster.NodeNonce) []cluster.NodeNonce {
	mates = slices.Clone(mates)
	for i, n := range mates {
		if read := s.found[n.Node]; failedBetween(n.Nonce, read) {
			mates[i].Nonce = read
		}
	}
	return mates
}

// failure reports whether a node of this directory has left it after a failure, and whether one may have
// done so without a quorum. mates are known to be here, and the nodes in open have not answered.
func (s mountView) failure(mates, open []cluster.NodeID) (failed, mayHaveFailed bool) {
	for _, theirs := range s.shares.Sightings {
		left, wasHere := s.nonceLeftBy(theirs.Node)
		switch {
		case !wasHere, slices.Contains(mates, theirs.Node):
		case failedBetween(left, theirs.Nonce):
			failed = true
		case strings.Contains(theirs.Nonce, standbySuffix) && (slices.Contains(open, theirs.Node) || claimsToSee(theirs, s.self)):
			mayHaveFailed = true
		}
	}
	return failed, mayHaveFailed
}
