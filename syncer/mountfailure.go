package syncer

import (
	"slices"
	"strings"

	"github.com/gatesync/gatesync/cluster"
)

// The end of a nonce tells the other nodes about failovers. The log and earlier versions only compare
// nonces, so this works with each format that has mounts.
const (
	standbySuffix = "-standby" // Config.HasStandby
	failedSuffix  = "-failed"  // Config.LeftFailed
)

func (c *Config) nonceSuffix() (suffix string) {
	if c.HasStandby {
		suffix += standbySuffix
	}
	if c.LeftFailed {
		suffix += failedSuffix
	}
	return suffix
}

func (s mountView) leftFailed() bool { return strings.HasSuffix(s.nonce, failedSuffix) }

// matesOfLastRun returns the nonces that this node saw before it opened the root. A backup may lack them.
func (s mountView) matesOfLastRun() []cluster.NodeNonce {
	if mine, _ := s.shares.Of(s.self); mine.Nonce != s.nonce && !s.leftFailed() {
		return mine.Sees
	}
	return s.formerMates
}

// failure reports whether a node of this directory has left it after a failure, and whether one may have
// done so without a quorum. mates are known to be here, and the nodes in open have not answered.
func (s mountView) failure(mates, open []cluster.NodeID) (failed, mayHaveFailed bool) {
	for _, theirs := range s.shares.Sightings {
		read, wasHere := s.found[theirs.Node]
		wasHere = wasHere || slices.ContainsFunc(s.formerMates, func(n cluster.NodeNonce) bool { return n.Node == theirs.Node })
		switch {
		case !wasHere, slices.Contains(mates, theirs.Node):
		case strings.HasSuffix(theirs.Nonce, failedSuffix) && read != theirs.Nonce:
			failed = true
		case strings.Contains(theirs.Nonce, standbySuffix) && (slices.Contains(open, theirs.Node) || claimsToSee(theirs, s.self)):
			mayHaveFailed = true
		}
	}
	return failed, mayHaveFailed
}
