package up

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// simNode is one machine of a world. Its memory and its membership are on its disk.
type simNode struct {
	rule     founding
	up       bool
	isMember bool

	asking []seat // the round that is under way
	left   []int  // the seats that it has not asked yet
	before vote
	won    bool
}

// world runs the founding rule of several machines, one message at a time.
type world struct {
	t        *testing.T
	rand     *rand.Rand
	now      time.Time
	nodes    []*simNode
	lists    [][]int // each machine may have the list in another order
	cut      map[[2]int]bool
	late     []question // old questions, which may arrive again at any time
	runs     int
	clusters int
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), cut: map[[2]int]bool{}}
	size := 2 + w.rand.IntN(4)
	for i := range size {
		w.nodes, w.lists = append(w.nodes, &simNode{}), append(w.lists, w.rand.Perm(size))
		w.restart(i)
	}
	return w
}

func (w *world) restart(i int) {
	w.runs++
	old := w.nodes[i]
	w.nodes[i] = &simNode{up: true, isMember: old.isMember, rule: founding{run: fmt.Sprint(w.runs), candidate: true, memory: old.rule.memory}}
}

// step lets a machine do the next small thing.
func (w *world) step(i int) {
	switch n := w.nodes[i]; {
	case !n.up || n.isMember:
	case n.won:
		n.isMember = true
		w.clusters++
	case n.asking == nil:
		w.startRound(i)
	case len(n.left) > 0:
		w.askOne(i)
	case n.rule.ballot != "":
		n.won = n.rule.count(w.now, n.asking)
		if n.won && slices.ContainsFunc(n.asking, func(s seat) bool { return s.presence == member }) {
			w.t.Fatal("a node won a ballot although a member answered")
		}
		n.asking = nil
	default:
		n.rule.observe(w.now, n.before, n.asking)
		n.isMember = len(n.rule.memory.Members) > 0 && w.rand.IntN(4) == 0 // it joins
		n.asking = nil
		if ballot, _ := n.rule.begin(w.now); ballot != "" {
			w.late = append(w.late, question{Run: n.rule.run, Ballot: ballot})
			w.startRound(i)
		}
	}
}

func (w *world) startRound(i int) {
	n := w.nodes[i]
	n.before, n.left = n.rule.memory.Vote, w.rand.Perm(len(w.nodes))
	for _, j := range w.lists[i] {
		n.asking = append(n.asking, seat{address: fmt.Sprint("gw", j), self: i == j})
	}
}

func (w *world) askOne(i int) {
	n := w.nodes[i]
	s, j := &n.asking[n.left[0]], w.lists[i][n.left[0]]
	n.left = n.left[1:]
	switch to := w.nodes[j]; {
	case s.self || w.cut[[2]int{i, j}]:
	case !to.up:
		s.presence = closed
	case to.isMember:
		s.presence = member
	default:
		s.presence, s.answer = waiting, to.rule.answer(w.now, question{Run: n.rule.run, Ballot: n.rule.ballot})
		if len(w.cut) > 0 && w.rand.IntN(10) == 0 { // the answer is lost
			s.presence, s.answer = silent, answer{}
		}
	}
}

// disturb makes one random thing happen. Without wipes, disks last.
func (w *world) disturb(wipes bool) {
	i, j := w.rand.IntN(len(w.nodes)), w.rand.IntN(len(w.nodes))
	switch r := w.rand.IntN(100); {
	case r < 3:
		w.restart(i)
	case r < 4:
		w.nodes[i].up = false
	case r < 5 && wipes:
		w.nodes[i] = &simNode{}
	case r < 12:
		w.cut[[2]int{i, j}] = !w.cut[[2]int{i, j}]
	case r < 16 && w.nodes[i].up && len(w.late) > 0:
		w.nodes[i].rule.answer(w.now, w.late[w.rand.IntN(len(w.late))])
	case r < 40:
		w.now = w.now.Add(precedenceDelay)
	default:
		for range 1 + w.rand.IntN(8) {
			w.step(i)
		}
	}
}

func TestNoInterleavingFoundsTwoClusters(t *testing.T) {
	const seeds = 3000
	early := 0
	for seed := range uint64(seeds) {
		w := newWorld(t, seed)
		for range 400 {
			w.disturb(false)
		}
		early += w.clusters
		clear(w.cut)
		for i, n := range w.nodes {
			if !n.up {
				w.restart(i)
			}
		}
		for n := 0; n < 20_000 && slices.ContainsFunc(w.nodes, func(n *simNode) bool { return !n.isMember }); n++ {
			w.now = w.now.Add(100 * time.Millisecond)
			w.step(w.rand.IntN(len(w.nodes)))
		}
		if w.clusters != 1 {
			t.Fatalf("seed %d: %d clusters", seed, w.clusters)
		}
	}
	if early < seeds/2 {
		t.Errorf("only %d of %d runs founded a cluster during the faults", early, seeds)
	}
}

// Machines lose their disks, but one member keeps answering.
func TestNoClusterIsFoundedBesideAMember(t *testing.T) {
	for seed := range uint64(500) {
		w := newWorld(t, seed)
		for range 400 {
			w.nodes[0] = &simNode{up: true, isMember: true}
			for i := range w.nodes {
				delete(w.cut, [2]int{i, 0})
			}
			w.disturb(true)
		}
		if w.clusters != 0 {
			t.Fatalf("seed %d: %d more clusters", seed, w.clusters)
		}
	}
}

// seatsOf reads a list from words that say what each node answers.
func seatsOf(words string) (seats []seat) {
	for i, word := range strings.Fields(words) {
		run := fmt.Sprint("run", i)
		s := map[string]seat{
			"me": {self: true}, "silent": {}, "closed": {presence: closed}, "member": {presence: member},
			"waits":   {presence: waiting, answer: answer{Run: run, Candidate: true}},
			"witness": {presence: waiting, answer: answer{Run: run}},
			"knows":   {presence: waiting, answer: answer{Run: run, Knows: true}},
			"twice":   {presence: waiting, answer: answer{Run: "twice"}},
			"longer":  {presence: waiting, answer: answer{Run: run, Size: 4}},
			"grouped": {presence: waiting, answer: answer{Run: run}, grouped: true},
		}[word]
		s.address = fmt.Sprint("gw", i)
		seats = append(seats, s)
	}
	return seats
}

func TestWhenABallotBegins(t *testing.T) {
	const never = time.Duration(-1)
	for _, c := range []struct {
		rounds string // the last one is repeated
		sole   bool
		after  time.Duration
	}{
		{"me waits waits", false, 0},
		{"witness me waits", false, 0},
		{"me waits silent", false, absentDelay},
		{"me grouped", false, groupDelay},
		{"silent me waits", false, precedenceDelay},
		{"silent waits me", false, 2 * precedenceDelay},
		{"me closed closed", true, absentDelay},
		{"me closed closed", false, never},
		{"me silent silent", true, never},
		{"me closed member", true, never},
		{"me waits silent silent", false, never},
		{"me waits knows", false, never},
		{"waits waits waits", false, never},
		{"me twice twice silent silent", false, never},
		{"me longer", false, never},
		{"me waits member, me waits closed", false, never},
		{"me waits member, me waits waits", false, 0},
		{"me waits member, me waits", false, 0},
	} {
		f, start := founding{run: "me", candidate: true, soleFounder: c.sole}, time.Unix(1e9, 0)
		for round := range strings.SplitSeq(c.rounds, ",") {
			f.observe(start, vote{}, seatsOf(round))
		}
		got := never
		for d := time.Duration(0); d < time.Hour && got == never; d += time.Second {
			if ballot, _ := f.begin(start.Add(d)); ballot != "" {
				got = d
			}
		}
		if got != c.after {
			t.Errorf("%q, sole founder %v: a ballot after %v, want %v", c.rounds, c.sole, got, c.after)
		}
	}
}
