package lineage

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/members"
	"github.com/gatesync/gatesync/internal/members/halt"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/transport"
)

const (
	// surveyTime is how long a node waits for the other nodes' logs: before it leads alone, and before it takes over.
	surveyTime = 3 * time.Second
	// meetingTTL is how long a node counts as answering after a meeting.
	meetingTTL = 3 * surveyTime
	// decideInterval is how often a node decides, unless it is at rest.
	decideInterval = 500 * time.Millisecond
	// maxCalls bounds the addresses of one survey.
	maxCalls = 24
)

// Node has the parts of a daemon that its Guard uses.
type Node struct {
	Settings   config.Config
	File       datadir.NodeFile
	AtStart    raftstore.Peeked
	Instance   transport.Instance
	Visit      bool // it runs for one command, so it never takes over
	Repeatable bool // that command begins again after the node has stopped to rejoin
	Passive    bool // that command needs no other member, so the node does not stop to rejoin
	Host       platform.Host
	Record     *datadir.Record
	Log        *raftstore.Store
	Server     *transport.Server
	Instances  *transport.Instances
	Members    *members.Members
	Book       *peers.Book
	Peers      *peers.Heartbeats
	Outsiders  *peers.OtherClusters
	Life       *halt.IncarnationGuard
	Self       func() cluster.Member
	State      func(context.Context) *pb.NodeState
	Has        func(manifest.Digest) bool
	Complete   func() manifest.Revision // all content up to this revision is stored
	Logger     *slog.Logger
}

// Guard keeps one run of a node to the invariant. Until Open, it refuses all connections and elections.
type Guard struct {
	node      Node
	open      atomic.Bool
	mayLead   atomic.Bool
	called    atomic.Bool
	restored  atomic.Pointer[restoredError]
	ordered   atomic.Pointer[recoveryError] // by an operator
	current   atomic.Pointer[step]
	overrules atomic.Uint64   // see Overrules
	news      await.Broadcast // of a meeting or an order

	awaitsRestart atomic.Bool // see AwaitsRestart

	mu         sync.Mutex
	contacts   map[cluster.NodeID]contact
	calling    map[string]bool // by address
	alone      bool            // it was the only voter at its start
	surveyed   bool
	replaced   replacement
	replacedAt time.Time
	rivals     rivals
}

// contact is a meeting with its circumstances.
type contact struct {
	meeting
	at     time.Time
	nonce  string // of the other node's run
	dialed string // the address at which this node has reached that run, or ""
}

// Open gives the guard its node.
func (g *Guard) Open(n Node) {
	g.node, g.contacts, g.calling = n, map[cluster.NodeID]contact{}, map[string]bool{}
	all, voters := g.servers()
	unaccompanied := len(all) == 1 && len(g.addresses(facts{self: &summary{Address: n.File.Address}})) == 0
	isOther := func(m cluster.Member) bool { return m.ID != n.File.Node }
	g.update(func() {
		g.alone = slices.Equal(voters, []cluster.NodeID{n.File.Node})
		g.surveyed = unaccompanied
		if g.alone && slices.ContainsFunc(n.Book.Members(), isOther) {
			g.rivals.startAlone(time.Now())
		}
	})
	g.open.Store(true)
}

// MayLead reports whether the node knows of no better log. An only voter asks the others first.
func (g *Guard) MayLead() bool { return g.mayLead.Load() && g.restored.Load() == nil }

// AwaitsRestart reports whether the members refuse this node only because it was restored, and its command cannot begin again.
// A daemon or a resync would rejoin.
func (g *Guard) AwaitsRestart() bool { return g.awaitsRestart.Load() }

// Superseded returns why the node must not be ready, or "".
func (g *Guard) Superseded() string {
	if s := g.current.Load(); s != nil && s.because != nil && s.action != dispute {
		return (&conflictError{*s.because}).Error()
	}
	return ""
}

// update changes what the guard knows.
func (g *Guard) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	may := g.surveyed || !g.alone
	for _, c := range g.contacts {
		may = may && c.ranking != loses
	}
	g.mayLead.Store(may)
}

func (g *Guard) remember(c contact) {
	c.at = time.Now()
	for _, id := range c.ours.Voters {
		address, _ := g.node.Book.Address(id) // it may be a seed that leads to any node
		if address != "" && address == c.dialed && (c.theirs.Node == id || c.theirs.Address == address) {
			c.place = id
		}
	}
	g.update(func() {
		if before := g.contacts[c.theirs.Node]; before.nonce == c.nonce {
			c.place, c.dialed = cmp.Or(c.place, before.place), cmp.Or(c.dialed, before.dialed)
		}
		g.forgetAt(c.dialed)
		g.contacts[c.theirs.Node] = c
		g.rivals.meet(c)
	})
	g.news.Send()
}

// forgetAt forgets the nodes at an address that another one has now. The caller holds the lock.
func (g *Guard) forgetAt(address string) {
	maps.DeleteFunc(g.contacts, func(_ cluster.NodeID, c contact) bool { return address != "" && c.address() == address })
}

// recent returns the contacts that still count, the newest incarnation first. A leader's word replaces older evidence.
func (g *Guard) recent() (all []contact) {
	led := g.node.Log.CaughtUp()
	g.update(func() {
		for id, c := range g.contacts {
			c.silent = time.Since(c.at) > meetingTTL
			if led && (c.silent || c.ranking == agreed || !c.ours.Confirmed) || c.silent && !c.binding() {
				delete(g.contacts, id)
			} else {
				all = append(all, c)
			}
		}
	})
	slices.SortFunc(all, func(a, b contact) int {
		return cmp.Or(cmp.Compare(b.theirs.Incarnation, a.theirs.Incarnation), cmp.Compare(a.theirs.Node, b.theirs.Node))
	})
	return all
}

func (g *Guard) facts() facts {
	self := g.summarize()
	f := facts{self: &self}
	g.update(func() { f.surveyed = g.surveyed })
	f.meetings = lists.Map(g.recent(), func(c contact) *meeting { return &c.meeting })
	return f
}

// Run ends with ctx, or with an error for which Stops reports true.
func (g *Guard) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var calls sync.WaitGroup
	defer calls.Wait()
	defer cancel()

	var firstCalls sync.WaitGroup
	g.survey(ctx, &firstCalls, g.facts())
	calls.Go(func() {
		err := await.For(ctx, surveyTime)
		firstCalls.Wait() // a handshake over a slow link takes longer
		if err == nil {
			g.update(func() { g.surveyed = true })
		}
	})

	course := course{since: time.Now(), calls: &calls}
	for {
		news := g.news.Next()
		pulse.Busy(ctx, pulse.Short)
		atRest, err := g.decideOnce(ctx, &course)
		pulse.Idle(ctx)
		if err != nil {
			return err
		}

		interval := periodic.Rest
		if !atRest {
			interval = decideInterval
			news = nil // surveys count the rounds
		}
		if !await.Next(ctx, news, periodic.Next(interval)) {
			return nil
		}
	}
}

// course is what Run remembers between two rounds.
type course struct {
	last   action
	since  time.Time // when last was first decided
	rounds int
	calls  *sync.WaitGroup
}

// decideOnce takes the next step, and reports whether the node has a leader and nothing to compare.
func (g *Guard) decideOnce(ctx context.Context, c *course) (atRest bool, err error) {
	if e := g.ordered.Load(); e != nil {
		return false, e
	}
	if e := g.restored.Load(); e != nil {
		g.node.Log.Silence()
		return false, e
	}

	f := g.facts()
	g.noteOverruled(f)
	c.rounds++
	if c.rounds%f.roundsPerSurvey() == 0 {
		g.survey(ctx, c.calls, f)
	}

	s := g.checked(decide(f))
	g.current.Store(&s)
	if s.action != c.last {
		c.last = s.action
		c.since = time.Now()
	}

	atRest = s.action == goOn && f.self.Leader != "" && len(f.meetings) == 0
	return atRest, g.take(ctx, s, f, time.Since(c.since) >= surveyTime)
}

// checked drops a step that this node must not take. A passive node takes none. A visit does not take over,
// and no node takes over from a voter whose heartbeats still arrive on an earlier connection.
func (g *Guard) checked(s step) step {
	if g.node.Passive {
		return step{}
	}
	if s.action == takeOver && (g.node.Visit || slices.ContainsFunc(s.gone, g.node.Peers.Alive)) {
		return step{}
	}
	return s
}

// roundsPerSurvey spares the survivor of a pair, which may have a thousand observers.
func (f facts) roundsPerSurvey() int {
	if f.self.Observer && len(f.goneVoters()) == 0 {
		return int((meetingTTL - surveyTime) / decideInterval)
	}
	return 2
}

// survey calls the other nodes while Raft alone may not find a leader. Each handshake leaves a contact.
func (g *Guard) survey(ctx context.Context, calls *sync.WaitGroup, f facts) {
	defer g.endCall("", f.self)
	conflict := f.find(func(m *meeting) bool { return m.ranking != agreed && m.ranking != foreign }) != nil
	if !conflict && (f.self.Leader != "" || len(f.self.Voters) > 2 || f.self.End == 0) {
		return
	}
	addresses := g.addresses(f)
	g.update(func() {
		for _, address := range addresses {
			if !g.calling[address] {
				g.calling[address] = true
				calls.Go(func() {
					g.call(ctx, address)
					g.endCall(address, f.self)
				})
			}
		}
	})
}

// endCall ends the survey after a start early, once all members of Raft have answered and no call is open.
func (g *Guard) endCall(address string, self *summary) {
	g.update(func() {
		delete(g.calling, address)
		unmet := func(id cluster.NodeID) bool { return id != self.Node && g.contacts[id].at.IsZero() }
		g.surveyed = g.surveyed || len(g.calling) == 0 && !slices.ContainsFunc(self.Servers, unmet)
	})
}

// addresses lists where other logs may be, the observers last. All nodes choose the same ones of many observers.
func (g *Guard) addresses(f facts) (all []string) {
	var first, last []string
	known, withObservers := g.node.Book.Members(), !f.self.Observer || len(f.goneVoters()) > 0
	slices.SortFunc(known, func(a, b cluster.Member) int { return cmp.Compare(a.ID, b.ID) })
	for _, m := range known {
		address, _ := g.node.Book.Address(m.ID)
		if m.Role != cluster.Follower {
			first = append(first, address)
		} else if withObservers {
			last = append(last, address)
		}
	}
	for _, m := range f.meetings {
		if !m.ours.Lists || m.ranking != agreed {
			first = append(first, m.theirs.Address)
		}
	}
	for _, address := range slices.Concat(first, g.node.Settings.Seeds, last) {
		if address != "" && address != f.self.Address && len(all) < maxCalls && !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	return all
}

func (g *Guard) call(ctx context.Context, address string) {
	_, _ = peers.Knock(ctx, g.node.Server, address, surveyTime) // the handshake is the question
}
