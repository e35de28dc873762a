package ready

// Others describes the other nodes, as seen by a node that has no leader.
type Others int

const (
	// MajorityPossible means that the silent voters may be a majority, with a leader of their
	// own. Either they are offline, or this node is cut off.
	MajorityPossible Others = iota
	// LeaderElsewhere means that a node that answers has a leader.
	LeaderElsewhere
	// NoMajority means that too few voters are left for a majority. Nothing can be committed anywhere.
	NoMajority
)
