package lineage

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// The model has whole logs, so it knows the truth. Its nodes see only summaries and answers, and act by decide.

const machines = 3

// seats has the id of a node for each machine, or "".
type seats [machines]cluster.NodeID

func (s seats) ids() []cluster.NodeID {
	return slices.DeleteFunc(s[:], func(id cluster.NodeID) bool { return id == "" })
}

// change identifies an entry.
type change struct {
	parent          *entry
	event, by       int
	write           bool
	members, voters seats
	incarnation     cluster.Incarnation
}

// entry is the end of a log. nil is the empty log.
type entry struct {
	change
	mark                raftstore.Mark
	starts              []start
	voterIDs, memberIDs []cluster.NodeID
}

func (e *entry) find(is func(*entry) bool) *entry {
	for e != nil && !is(e) {
		e = e.parent
	}
	return e
}

func (e *entry) has(other *entry) bool {
	return other == nil || e.find(func(o *entry) bool { return o == other }) != nil
}

func (e *entry) voterAt(machine int) cluster.NodeID {
	if e == nil {
		return ""
	}
	return e.voters[machine]
}

func (e *entry) lastWrite() *entry { return e.find(func(o *entry) bool { return o.write }) }

func (e *entry) Lacks(m raftstore.Mark) bool {
	return m.Index > 0 && e.find(func(o *entry) bool { return o.mark.Hash == m.Hash }) == nil
}

func (e *entry) LacksFiles(m raftstore.Mark) bool {
	return m.Revision > 0 && e.find(func(o *entry) bool { return o.mark.Files == m.Files }) == nil
}

// HidesFork is false, because the model leaves the logs of several voters to Raft.
func (*entry) HidesFork(raftstore.Mark) bool { return false }

func (*entry) Removed(cluster.NodeID) bool { return false }

// Lists stands for the address book if the log is empty.
func (e *entry) Lists(id cluster.NodeID) bool { return e == nil || slices.Contains(e.members[:], id) }

// disk is what a snapshot of a machine holds.
type disk struct {
	id                cluster.NodeID // "" if the machine is not in use
	log, floor        *entry
	incarnation, left cluster.Incarnation // 0 while it waits to join
}

// world is the state of the model between two events.
type world struct {
	disks   [machines]disk
	leaders seats // which each node hears
	cut     [machines]bool
	event   int
}

// model changes a world, and reports each broken rule.
type model struct {
	world
	entries map[change]*entry
	fail    func(string)
	seen    *coverage
}

// coverage counts what the histories have reached.
type coverage struct {
	relations [fork + 1]int
	actions   [takeOver + 1]int
}

func (m *model) commit(i int, edit func(*change)) *entry {
	last := cmp.Or(m.disks[i].log, &entry{})
	c := change{parent: m.disks[i].log, event: m.event, by: i, members: last.members, voters: last.voters, incarnation: m.disks[i].incarnation}
	edit(&c)
	if m.entries[c] == nil {
		e := &entry{change: c, mark: last.mark, starts: last.starts, voterIDs: c.voters.ids(), memberIDs: c.members.ids()}
		e.mark.Index, e.mark.Hash = e.mark.Index+1, uint64(len(m.entries)+1)
		if c.write {
			e.mark.Revision, e.mark.Files = e.mark.Revision+1, e.mark.Hash
		}
		m.entries[c] = e
	}
	m.disks[i].log = m.entries[c]
	return m.entries[c]
}

func (m *model) reaches(i, j int) bool {
	return i != j && !m.cut[i] && !m.cut[j] && m.disks[i].id != "" && m.disks[j].id != ""
}

func (m *model) summaryOf(i int, peer cluster.NodeID) summary {
	d := m.disks[i]
	s := summary{
		Node: d.id, Incarnation: d.incarnation, Left: d.left, Format: tailFormat + 1, Leader: m.leaders[i], Confirmed: m.leaders[i] != "",
		Rebuilding: d.floor != nil, Address: "somewhere",
	}
	if d.log == nil {
		return s
	}
	s.Last, s.End, s.Starts, s.Voters, s.Servers = d.log.mark, d.log.mark.Index, d.log.starts, d.log.voterIDs, d.log.memberIDs
	alone := func(e *entry) bool {
		return e != nil && e.incarnation == d.incarnation && slices.Equal(e.voterIDs, []cluster.NodeID{peer})
	}
	if shared := d.log.find(func(e *entry) bool { return alone(e) || alone(e.parent) }); shared != nil {
		s.Shared = shared.mark
	}
	for j, id := range d.log.voters {
		if id != "" && m.reaches(i, j) && m.disks[j].incarnation == 0 {
			s.Replaced.Voter = id
		}
	}
	return s
}

// meetings returns the meeting of each node with each other one, or nil.
func (m *model) meetings() (all [machines][machines]*meeting) {
	for i, a := range m.disks {
		for j, b := range m.disks[:i] {
			if !m.reaches(i, j) || a.incarnation == 0 || b.incarnation == 0 {
				continue
			}
			all[i][j] = &meeting{place: a.log.voterAt(j)}
			x, y := &all[i][j].ours, &all[i][j].theirs
			x.summary, y.summary = m.summaryOf(i, b.id), m.summaryOf(j, a.id)
			x.answer, y.answer = lookUp(a.log, &x.summary, &y.summary), lookUp(b.log, &y.summary, &x.summary)
			all[i][j].ranking = judge(x, y)
			all[j][i] = &meeting{ours: *y, theirs: *x, ranking: judge(y, x), place: b.log.voterAt(i)}
			m.checkMeeting(a.log, b.log, all[i][j], all[j][i])
			m.checkMeeting(b.log, a.log, all[j][i], all[i][j])
		}
	}
	return all
}

func (m *model) checkMeeting(ours, theirs *entry, here, there *meeting) {
	if opposite := [...]ranking{agreed, loses, wins, undecided, foreign}; there.ranking != opposite[here.ranking] {
		m.fail(fmt.Sprintf("the verdicts %d and %d do not fit", here.ranking, there.ranking))
	}
	if ours == nil || theirs == nil || leftToRaft(&here.ours.summary, &here.theirs.summary) {
		return
	}
	got := compare(&here.ours, &here.theirs)
	m.seen.relations[got]++
	switch claims := got == equal || got == prefix; {
	case ours.has(theirs) && !claims:
		m.fail("a prefix is not recognised")
	case claims && !ours.has(theirs) && (here.sameIncarnation() || !ours.has(theirs.lastWrite())):
		m.fail("a fork counts as a prefix")
	case here.ranking == loses && ours.has(theirs) && !hasLeft(&here.theirs, &here.ours):
		m.fail("a log loses against its prefix")
	}
}

// settle lets Raft and the nodes work until nothing changes.
func (m *model) settle() {
	for range 30 {
		before := m.world
		met := m.meetings()
		if m.elect(met); m.whole() {
			return
		} else if m.world != before {
			continue
		}
		for i := 0; i < machines && m.world == before; i++ {
			m.act(i, met[i])
		}
		if m.world == before {
			return
		}
	}
	m.fail("the nodes never come to rest")
}

// elect does the work of Raft and of a leader.
func (m *model) elect(met [machines][machines]*meeting) {
	before := m.leaders
	m.leaders = seats{}
	for i, d := range m.disks {
		if m.leaders[i] != "" || !m.electable(i, met[i]) {
			continue
		}
		if before[i] != d.id {
			m.commit(i, func(*change) {})
		}
		live := seats{}
		for j, o := range m.disks {
			free := m.leaders[j] == "" // a node follows one leader, and its meetings are outdated then
			if j == i || free && m.reaches(i, j) && (o.incarnation == 0 || met[i][j] != nil && met[i][j].ranking == agreed) {
				live[j] = o.id
			}
		}
		m.lead(i, live)
	}
}

func (m *model) electable(i int, met [machines]*meeting) bool {
	d, votes := m.disks[i], 1
	if d.log == nil || d.log.voters[i] != d.id || !d.log.has(d.floor) {
		return false
	}
	for j, o := range m.disks {
		switch {
		case met[j] == nil:
		case met[j].ranking == loses, met[j].ranking == agreed && met[j].ours.LacksLast && len(d.log.voterIDs) > 1:
			return false
		case met[j].ranking == agreed && d.log.voters[j] == o.id && d.log.has(o.floor):
			votes++
		}
	}
	return votes > len(d.log.voterIDs)/2
}

// lead admits the living nodes, moves the votes and replicates the log.
func (m *model) lead(i int, live seats) {
	members, voters := m.disks[i].log.members, m.disks[i].log.voters
	for j, id := range live {
		if id == "" {
			continue
		}
		if len(voters.ids()) == 1 && !m.disks[i].log.has(m.disks[j].log) {
			m.fail("an only voter overwrites another log")
		}
		if members[j] = id; len(live.ids()) == machines || voters[j] != "" {
			voters[j] = id
		}
	}
	if log := m.disks[i].log; members != log.members || voters != log.voters {
		m.commit(i, func(c *change) { c.members, c.voters = members, voters })
	}
	for j, id := range live {
		if id != "" {
			m.disks[j] = disk{id: id, log: m.disks[i].log, incarnation: m.disks[i].incarnation, left: m.disks[j].left}
			m.leaders[j] = m.disks[i].id
		}
	}
}

func (m *model) factsOf(i int, met [machines]*meeting) facts {
	self := m.summaryOf(i, "")
	f := facts{self: &self, surveyed: true, meetings: slices.DeleteFunc(met[:], func(x *meeting) bool { return x == nil })}
	slices.SortFunc(f.meetings, func(a, b *meeting) int { return cmp.Compare(b.theirs.Incarnation, a.theirs.Incarnation) })
	return f
}

func (m *model) act(i int, met [machines]*meeting) {
	d, f := &m.disks[i], m.factsOf(i, met)
	s := decide(f)
	m.seen.actions[s.action]++
	switch s.action {
	case follow:
		if s.because.theirs.Incarnation < d.incarnation {
			d.left = d.incarnation
		}
		d.log, d.floor, d.incarnation, m.leaders[i] = nil, nil, s.because.theirs.Incarnation, ""
	case rebuild:
		d.log, d.floor, m.leaders[i] = nil, m.disks[slices.Index(met[:], s.because)].log, ""
	case takeOver:
		for j, o := range m.disks {
			if met[j] != nil && met[j].ranking != foreign && o.log != d.log && o.log.has(d.log) && o.incarnation != d.left {
				m.fail("a node takes over beside an extension of its log")
			}
		}
		m.branch(i, f, pb.IncarnationStart_TAKEOVER, s.gone)
	case goOn, dispute, standBy:
	}
}

func (m *model) branch(i int, f facts, cause pb.IncarnationStart_Cause, gone []cluster.NodeID) {
	d := &m.disks[i]
	st := start{Parent: d.incarnation, Base: d.log.mark, Cause: cause, Founder: d.id}
	for _, id := range gone {
		st.Deposed = append(st.Deposed, string(id))
	}
	d.incarnation, d.floor = cluster.Incarnation((f.succession().Above.Number()+1)<<32|uint64(i<<4|m.event)), nil
	if cause == pb.IncarnationStart_RECOVER {
		d.incarnation |= operatorBit
	}
	e := m.commit(i, func(c *change) {
		c.voters = seats{}
		c.voters[i] = d.id
	})
	e.starts = append(slices.Clone(e.parent.starts), st)
}
