package ready

// Other is the last known state of another node.
type Other struct {
	Votes    bool
	Answers  bool
	Leads    bool // it answers, and has a leader
	NoneLeft bool // it answers, and knows that no majority is left
	// Off is set if the node's machine answers, but no daemon listens there.
	Off bool
}

// Judge classifies the states of the other nodes. voters counts all voters of the cluster,
// including this node if it votes. It takes NoneLeft and Off on trust. The daemon does not call it, because
// it also checks the age of that evidence and the voters to which it refers.
func Judge(voters int, others []Other) Others {
	silent, none := 0, false
	for _, o := range others {
		switch {
		case o.Leads:
			return LeaderElsewhere
		case o.Votes && !o.Answers && !o.Off:
			silent++
		}
		none = none || o.Answers && o.NoneLeft
	}
	if none || silent < voters/2+1 {
		return NoMajority
	}
	return MajorityPossible
}
