package lineage

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

var maxEvents = flag.Int("events", 4, "the length of the histories")

// event is something that happens to one machine. A cut of a machine that is cut off heals it.
type event struct {
	kind     string
	machine  int
	snapshot disk
}

// happen reports whether an event is possible, and carries it out.
func (m *model) happen(e event) bool {
	i, d := e.machine, &m.disks[e.machine]
	if (d.id == "") != (e.kind == "grow") {
		return false
	}
	m.event++
	switch e.kind {
	case "write":
		return m.leaders[i] == d.id && m.commit(i, func(c *change) { c.write = true }) != nil
	case "grow", "rebuild":
		*d, m.leaders[i] = disk{id: cluster.NodeID(fmt.Sprintf("%c%d", 'a'+i, m.event))}, ""
	case "restore":
		*d, m.leaders[i] = e.snapshot, ""
	case "cut":
		m.cut[i] = !m.cut[i]
	case "recover":
		return m.recover(i)
	case "shrink":
		return m.leave(i)
	}
	return true
}

func (m *model) recover(i int) bool {
	f := m.factsOf(i, m.meetings()[i])
	if s := decide(f); m.disks[i].log == nil || m.leaders[i] != "" && s.action != dispute || s.action == standBy {
		return false
	}
	m.branch(i, f, pb.IncarnationStart_RECOVER, nil)
	return true
}

// leave takes a node out, and gives the only vote to another node that hears its leader.
func (m *model) leave(i int) bool {
	for j := range machines {
		if j != i && m.leaders[i] != "" && m.leaders[j] == m.leaders[i] {
			m.commit(j, func(c *change) {
				c.members[i], c.voters = "", seats{}
				c.voters[j] = m.disks[j].id
			})
			m.disks[i], m.leaders = disk{}, seats{}
			return true
		}
	}
	return false
}

// whole reports whether all nodes have one log and one leader.
func (w world) whole() bool {
	leaders := w.leaders.ids()
	for i, d := range w.disks {
		if d.id != "" && (len(leaders) == 0 || w.leaders[i] != leaders[0]) {
			return false
		}
	}
	return true
}

// explorer visits all histories.
type explorer struct {
	*testing.T
	entries   map[change]*entry
	next      map[transition]*world // nil: impossible
	healed    map[world]bool
	path      []transition
	seen      coverage
	histories int
}

type transition struct {
	from world
	event
}

func (x *explorer) model(w world) *model {
	return &model{world: w, entries: x.entries, seen: &x.seen, fail: func(what string) {
		for _, step := range x.path {
			before := slices.IndexFunc(x.path, func(t transition) bool { return t.from.disks[step.machine] == step.snapshot })
			x.Logf("leaders %q: %s %c (snapshot %d)", step.from.leaders, step.kind, 'a'+step.machine, before)
		}
		x.Fatal(what)
	}}
}

func (x *explorer) events(w world) (all []event) {
	for i := range machines {
		for _, kind := range []string{"write", "rebuild", "grow", "shrink", "recover", "cut"} {
			all = append(all, event{kind: kind, machine: i})
		}
		for _, earlier := range x.path {
			e := event{"restore", i, earlier.from.disks[i]}
			if e.snapshot.incarnation != 0 && e.snapshot != w.disks[i] && !slices.Contains(all, e) {
				all = append(all, e)
			}
		}
	}
	return all
}

func (x *explorer) explore(w world) {
	if x.histories++; len(x.path) == *maxEvents {
		return
	}
	for _, e := range x.events(w) {
		t := transition{w, e}
		x.path = append(x.path, t)
		after, known := x.next[t]
		if !known {
			after = x.try(t)
			x.next[t] = after
		}
		if after != nil {
			x.explore(*after)
		}
		x.path = x.path[:len(x.path)-1]
	}
}

func (x *explorer) try(t transition) *world {
	m := x.model(t.from)
	if !m.happen(t.event) {
		return nil
	}
	m.settle()
	after := m.world
	m.checkEvent(t)
	if m.cut, m.event = [machines]bool{}, *maxEvents+1; !x.healed[m.world] && !m.whole() {
		x.healed[m.world] = true
		m.settle()
		m.checkHealed()
	}
	return &after
}

// checkEvent requires that a cut deposes nobody, and that a healthy cluster survives the loss of any one disk by itself.
func (m *model) checkEvent(t transition) {
	for i, before := range t.from.disks {
		now := m.disks[i]
		if t.kind == "cut" && t.from.whole() && (now.incarnation != before.incarnation || !now.log.has(before.log)) {
			m.fail("a cut has changed a log")
		}
		loss := t.kind == "rebuild" || t.kind == "restore" && before.log.has(t.snapshot.log)
		healthy := t.from.whole() && before.id != "" && len(before.log.voters.ids()) <= len(t.from.leaders.ids())
		if loss && healthy && i != t.machine && (!m.whole() || !now.log.has(before.log)) {
			m.fail("one lost disk has stopped the cluster, or has cost an entry")
		}
	}
}

// checkHealed requires that connected nodes become one cluster, unless there is a reason to ask a person. One `recover` must then do.
func (m *model) checkHealed() {
	if m.whole() {
		return
	}
	met, needsPerson := m.meetings(), false
	for i, a := range m.disks {
		needsPerson = needsPerson || a.log != nil && m.leaders[i] == "" && m.lacksVoters(a.log) || m.followsLostLog(a)
		for j, b := range m.disks {
			if x := met[i][j]; x != nil && x.ranking == foreign {
				return
			} else if x != nil && x.ranking == undecided {
				needsPerson = needsPerson || !a.log.has(b.log.lastWrite()) && !b.log.has(a.log.lastWrite()) || len(x.ours.Voters) > 1
			}
		}
	}
	if !slices.ContainsFunc(m.disks[:], func(d disk) bool { return d.log != nil }) {
		return
	}
	if !needsPerson {
		m.fail(fmt.Sprintf("the nodes stay apart without a reason: leaders %q", m.leaders))
	}
	for i := range machines {
		if trial := *m; trial.happen(event{kind: "recover", machine: i}) {
			if trial.settle(); trial.whole() {
				return
			}
		}
	}
	m.fail("no `recover` helps")
}

// followsLostLog reports whether a node has given its log up for an incarnation whose last disk was lost before it was copied.
func (m *model) followsLostLog(d disk) bool {
	return d.incarnation > cluster.FirstIncarnation &&
		!slices.ContainsFunc(m.disks[:], func(o disk) bool { return o.log != nil && o.incarnation >= d.incarnation })
}

// lacksVoters reports whether a log has lost its majority of several voters, or its only voter without a successor.
func (m *model) lacksVoters(log *entry) bool {
	lost := 0
	for j, id := range log.voters {
		if d := m.disks[j]; id != "" && d.id == "" {
			return true
		} else if id != "" && (d.id != id || !d.log.has(log)) {
			lost++
		}
	}
	return lost > 1
}

func TestAllHistories(t *testing.T) {
	for size := 1; size <= machines; size++ {
		x := &explorer{T: t, entries: map[change]*entry{}, next: map[transition]*world{}, healed: map[world]bool{}}
		m := x.model(world{})
		for i := range size {
			m.disks[i].id = cluster.NodeID(rune('a' + i))
		}
		m.disks[0].incarnation = cluster.FirstIncarnation
		m.commit(0, func(c *change) { c.members[0], c.voters[0] = "a", "a" })
		m.settle()
		x.explore(m.world)
		t.Logf("from %d machines: %d histories, %+v", size, x.histories, x.seen)
		if size == 2 && (slices.Contains(x.seen.relations[:], 0) || slices.Contains(x.seen.actions[standBy:], 0)) {
			t.Error("the histories miss a relation or a step")
		}
	}
}
