package up

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// The delays before a ballot. They make the usual outcome likely; safety does not depend on them.
const (
	// absentDelay lets a node that is only starting answer, and lets members call their former peer.
	absentDelay = 3 * time.Second
	// groupDelay lets a DNS name with several addresses become complete.
	groupDelay = 5 * time.Second
	// precedenceDelay leaves the founding to a node earlier in the list, whose files the operator expects to count.
	precedenceDelay = 10 * time.Second
	// callerTimeout is how long a member's attempt to connect counts as evidence of a cluster.
	callerTimeout = time.Minute
)

// presence says what runs at an address.
type presence int

const (
	silent  presence = iota // no usable answer
	closed                  // the machine refuses the connection, so no node runs there
	waiting                 // a node without a cluster
	member                  // a member of some cluster
)

// seat is one node of the list, with the result of asking it.
type seat struct {
	address    string
	self       bool
	grouped    bool // one of the addresses of a DNS name
	unresolved bool // a name that may stand for any number of nodes
	presence   presence
	answer     answer // if it is waiting
	err        error  // why it is silent or closed
}

// question asks a waiting node for its state, and with a ballot also for its vote.
type question struct {
	Run    string `json:"run"` // a random id of the asking process
	Ballot string `json:"ballot,omitempty"`
}

// answer is the state of a waiting node.
type answer struct {
	Run       string `json:"run"`
	Knows     bool   `json:"knows,omitempty"`     // it has evidence of a cluster
	Candidate bool   `json:"candidate,omitempty"` // it may found one
	Ballot    string `json:"ballot,omitempty"`    // its own, while that is open or won
	Vote      string `json:"vote,omitempty"`      // the ballot that has its vote
	Size      int    `json:"size"`                // how many nodes its list has
}

// memory is what a waiting node must still know after a restart.
type memory struct {
	Vote vote `json:"vote"`
	// Members are the listed addresses whose last answer came from a member.
	Members []string `json:"members"`
}

// vote is a node's vote for the ballot of the candidate at an address.
type vote struct {
	Address string `json:"address"`
	Ballot  string `json:"ballot"`
}

// founding decides whether one node may found a cluster. It uses no disk, clock or network. The
// caller saves the memory before it sends an answer.
type founding struct {
	run       string
	candidate bool
	// soleFounder means that no other node of the list ever founds. Then a closed port counts as a vote.
	soleFounder bool
	evidence    string // of a cluster, found on this machine
	memory      memory

	ballot   string
	ballots  int
	seats    []seat
	since    time.Time // since when the same list has had a majority without a cluster
	caller   string
	calledAt time.Time
}

// observe takes the answers of all seats. before is this node's vote at the time of the questions,
// because only an answer that is newer than a vote can end it.
func (f *founding) observe(now time.Time, before vote, seats []seat) {
	sameList := slices.EqualFunc(f.seats, seats, func(a, b seat) bool { return a.address == b.address })
	f.seats = seats
	if v := f.memory.Vote; v == before && f.noClusterAt(v.Address, v.Ballot) {
		f.memory.Vote = vote{}
	}
	members := slices.DeleteFunc(slices.Clone(f.memory.Members), func(address string) bool { return f.noClusterAt(address, "") })
	f.memory.Members = lists.AppendNew(members, memberAddresses(seats)...)
	if !sameList || f.cluster(now) != "" || !f.majority(seats, func(answer) bool { return true }) {
		f.since = now
	}
}

// noClusterAt reports whether the node at an address has no cluster and has given up the ballot,
// or has left the list.
func (f *founding) noClusterAt(address, ballot string) bool {
	i := slices.IndexFunc(f.seats, func(s seat) bool { return s.address == address })
	if i < 0 {
		return !slices.ContainsFunc(f.seats, func(s seat) bool { return s.unresolved })
	}
	s := f.seats[i]
	return s.self || s.presence == waiting && (ballot == "" || s.answer.Ballot != ballot)
}

// cluster returns this node's evidence that a cluster exists, or "".
func (f *founding) cluster(now time.Time) string {
	switch {
	case len(f.memory.Members) > 0:
		return "a cluster has answered at " + strings.Join(f.memory.Members, ", ")
	case f.caller != "" && now.Sub(f.calledAt) < callerTimeout:
		return "a member of a cluster at " + f.caller + " expects a node at this address"
	}
	return f.evidence
}

// answer answers a question, and gives this node's vote if that is free.
func (f *founding) answer(now time.Time, q question) answer {
	knows := f.cluster(now) != ""
	if q.Ballot != "" && !knows && f.ballot == "" && f.memory.Vote == (vote{}) {
		// The candidate must be in this node's list, because only its answers there can end the vote.
		if i := slices.IndexFunc(f.seats, func(s seat) bool { return s.presence == waiting && s.answer.Run == q.Run }); i >= 0 {
			f.memory.Vote = vote{Address: f.seats[i].address, Ballot: q.Ballot}
		}
	}
	return answer{Run: f.run, Knows: knows, Candidate: f.candidate, Ballot: f.ballot, Vote: f.memory.Vote.Ballot, Size: len(f.nodes(f.seats))}
}

// nodes returns one seat for each node, because a list may name a node twice. The first one is this node, if it is listed.
func (f *founding) nodes(seats []seat) (nodes []seat) {
	if slices.ContainsFunc(seats, func(s seat) bool { return s.self }) {
		nodes = append(nodes, seat{self: true})
	}
	counted := map[string]bool{f.run: true}
	for _, s := range seats {
		if s.self || s.presence == waiting && counted[s.answer.Run] {
			continue
		}
		if s.presence == waiting {
			counted[s.answer.Run] = true
		}
		nodes = append(nodes, s)
	}
	return nodes
}

// majority reports whether more than half of the nodes know no cluster and agree. If lists differ,
// the longest one counts.
func (f *founding) majority(seats []seat, agrees func(answer) bool) bool {
	nodes := f.nodes(seats)
	size, votes := len(nodes), 0
	for _, s := range nodes {
		size = max(size, s.answer.Size)
		if s.self || s.presence == closed && f.soleFounder || s.presence == waiting && !s.answer.Knows && agrees(s.answer) {
			votes++
		}
	}
	return 2*votes > size
}

// objection returns why no cluster may be founded according to these answers, or "".
func (f *founding) objection(now time.Time, seats []seat) string {
	if evidence := f.cluster(now); evidence != "" {
		return evidence
	}
	for _, s := range seats {
		if s.presence == member || s.presence == waiting && s.answer.Knows {
			return s.address + " knows of a cluster"
		}
	}
	return ""
}

// begin opens a ballot if this node should try to found the cluster now. Otherwise it says what the node waits for.
func (f *founding) begin(now time.Time) (ballot, waitsFor string) {
	if objection := f.objection(now, f.seats); objection != "" {
		return "", "a member, because " + objection
	}
	if f.memory.Vote != (vote{}) {
		return "", f.memory.Vote.Address + ", which has this node's vote to create the cluster"
	}
	self := slices.IndexFunc(f.seats, func(s seat) bool { return s.self })
	switch {
	case self < 0:
		return "", "a member; this node does not create the cluster, because it does not find itself in the list"
	case !f.candidate:
		return "", "another node to create the cluster"
	case !f.majority(f.seats, func(a answer) bool { return a.Vote == "" && a.Ballot == "" }):
		return "", "a member, or for a majority of the list to agree on a new cluster"
	case now.Sub(f.since) < f.delay(self):
		return "", "the other nodes of the list, before a cluster is created"
	}
	f.ballots++
	f.ballot = fmt.Sprintf("%s/%d", f.run, f.ballots)
	return f.ballot, ""
}

// delay returns how long the node at a position of the list waits before it opens a ballot.
func (f *founding) delay(self int) (d time.Duration) {
	for i, s := range f.seats {
		switch {
		case i < self && s.presence == waiting && s.answer.Candidate:
			return 2 * precedenceDelay // that candidate may itself wait for an earlier node
		case i < self && s.presence != waiting:
			d = precedenceDelay
		case s.grouped:
			d = max(d, groupDelay)
		case len(f.seats) == 1 || !s.self && s.presence != waiting:
			d = max(d, absentDelay)
		}
	}
	return d
}

// count reports whether the answers to the open ballot allow this node to found the cluster. A
// ballot that is won stays open, so that its votes are never given again.
func (f *founding) count(now time.Time, seats []seat) bool {
	if f.objection(now, seats) == "" && f.majority(seats, func(a answer) bool { return a.Vote == f.ballot }) {
		return true
	}
	f.ballot = ""
	return false
}
