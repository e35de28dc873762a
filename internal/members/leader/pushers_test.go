package leader

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// targetsInLog is a log with members and targets. A real machine keeps them.
type targetsInLog struct {
	*machine.Machine
	leader cluster.NodeID
	failed error
}

func (l *targetsInLog) Do(_ context.Context, cmd *pb.Command) (*pb.Outcome, error) {
	if l.failed != nil {
		return nil, l.failed
	}
	cmd.Format = l.Format()
	return l.Apply(cmd), nil
}

func (l *targetsInLog) Leader() (cluster.NodeID, bool)   { return l.leader, true }
func (l *targetsInLog) Watch() (<-chan struct{}, func()) { return make(chan struct{}), func() {} }
func (l *targetsInLog) say(t testing.TB, cmd *pb.Command) {
	t.Helper()
	out, err := l.Do(context.Background(), cmd)
	if err == nil {
		err = machine.OutcomeErr(out)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// pusherFixture is the leader n-1 of three members, with a clock of its own.
type pusherFixture struct {
	*TargetPushers
	t     *testing.T
	log   *targetsInLog
	at    time.Time
	mine  []*pb.TargetState
	since time.Time // when n-1 began to lead
}

func newPusherFixture(t *testing.T, targets int) *pusherFixture {
	b := &pusherFixture{t: t, at: time.Unix(1000, 0), since: time.Unix(1000, 0),
		log: &targetsInLog{Machine: machine.NewMachine(), leader: "n-1"}}
	b.log.SetVoters([]string{"n-1", "n-2", "n-3"})
	for i := 1; i <= 3; i++ {
		b.log.say(t, &pb.Command{Do: &pb.Command_PutMember{PutMember: &pb.PutMember{Member: &pb.Member{
			Id: fmt.Sprint("n-", i), Name: fmt.Sprint("gw", i), Format: machine.MaxFormat,
		}}}})
	}
	b.log.say(t, &pb.Command{Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: machine.MaxFormat}}})
	for i := range targets {
		b.log.say(t, &pb.Command{Do: &pb.Command_PutTarget{PutTarget: machine.FromTarget(cluster.Target{
			Name: fmt.Sprint("t", i), Address: fmt.Sprint("t:", i), Delete: "held",
		})}})
	}
	now := func() time.Time { return b.at }
	ps := peers.New(peers.Config{Self: "n-1", Now: now})
	b.TargetPushers = &TargetPushers{
		Self: "n-1", Log: b.log, Peers: ps, Own: func() []*pb.TargetState { return b.mine }, Logger: slog.New(slog.DiscardHandler),
		Now: now,
	}
	b.hear("n-2")
	b.hear("n-3")
	return b
}

// hear delivers a hello from a member, with its states of targets.
func (b *pusherFixture) hear(id cluster.NodeID, said ...*pb.TargetState) {
	b.say(&pb.NodeState{Id: string(id), Raft: true, Targets: said})
}

func (b *pusherFixture) say(state *pb.NodeState) {
	if err := b.Peers.Hear(cluster.NodeID(state.GetId()), state, nil); err != nil {
		b.t.Fatal(err)
	}
}

func (b *pusherFixture) pass(d time.Duration) { b.at = b.at.Add(d) }

// stepPushers takes one step, and returns the pusher and epoch of each target.
func (b *pusherFixture) stepPushers() (out string) {
	b.step(context.Background(), b.since)
	for _, t := range b.log.Targets() {
		out += fmt.Sprintf("%s:%s/%d ", t.Name, t.Pusher, t.Epoch)
	}
	return out
}

func (b *pusherFixture) want(what, want string) {
	b.t.Helper()
	if got := b.stepPushers(); got != want {
		b.t.Fatalf("%s: %s, want %s", what, got, want)
	}
}

// Targets are spread over the members. A dead member loses its targets to the others, and does not
// get them back when it returns.
func TestPushersAreSpreadAndReplaced(t *testing.T) {
	b := newPusherFixture(t, 4)
	b.want("at first", "t0:n-1/1 t1:n-2/2 t2:n-3/3 t3:n-1/4 ")
	all := func() {
		b.hear("n-2", &pb.TargetState{Name: "t1", Epoch: 2, State: "current"})
		b.mine = []*pb.TargetState{{Name: "t0", Epoch: 1, State: "current"}, {Name: "t3", Epoch: 4, State: "current"}}
	}
	for range 4 { // n-3 falls silent
		b.pass(time.Second)
		all()
		b.want("a moment of silence", "t0:n-1/1 t1:n-2/2 t2:n-3/3 t3:n-1/4 ")
	}
	b.pass(time.Second)
	all()
	b.want("n-3 is dead", "t0:n-1/1 t1:n-2/2 t2:n-2/5 t3:n-1/4 ")
	b.hear("n-3")
	b.want("it is back", "t0:n-1/1 t1:n-2/2 t2:n-2/5 t3:n-1/4 ")
	// A new leader does not count silence from before its term.
	b.pass(time.Hour)
	b.since = b.at
	b.want("a new leader", "t0:n-1/1 t1:n-2/2 t2:n-2/5 t3:n-1/4 ")
	// A node that runs for one command only pushes nothing, and neither does a node outside of
	// Raft.
	b.Visit = true
	b.hear("n-2")
	b.say(&pb.NodeState{Id: "n-3"})
	b.want("it only visits", "t0:n-2/6 t1:n-2/2 t2:n-2/5 t3:n-2/7 ")
}

// A member that cannot reach a target hands it to one that has not tried yet. If no member can
// reach it, the target stays where it is for minutes.
func TestPushersThatCannotReach(t *testing.T) {
	b := newPusherFixture(t, 1)
	b.want("at first", "t0:n-1/1 ")
	failing := func(epoch uint64, ms uint64) *pb.TargetState {
		return &pb.TargetState{Name: "t0", Epoch: epoch, State: "unreachable", FailingMs: ms}
	}
	b.mine = []*pb.TargetState{failing(1, 9000)}
	b.want("for a while", "t0:n-1/1 ")
	b.mine = []*pb.TargetState{failing(1, 11000)}
	b.want("for too long", "t0:n-2/2 ")
	b.hear("n-2", failing(1, 60000))
	b.want("it speaks of another epoch", "t0:n-2/2 ")
	b.hear("n-2", failing(2, 11000))
	b.want("the second one", "t0:n-3/3 ")
	for range 300 {
		b.pass(time.Second)
		b.hear("n-2")
		b.hear("n-3", failing(3, 11000))
		b.want("all have tried", "t0:n-3/3 ")
	}
	b.pass(failedPusherTTL)
	b.hear("n-2")
	b.hear("n-3", failing(3, 11000))
	b.want("much later", "t0:n-1/4 ")
	// A living pusher that reports nothing about its target loses it.
	for range 35 {
		b.pass(time.Second)
		b.hear("n-2")
		b.hear("n-3")
		b.mine = nil
		b.stepPushers()
	}
	if got := b.stepPushers(); got != "t0:n-2/5 " {
		t.Errorf("after a long silence about it: %s", got)
	}
}

// If the log does not accept an assignment, the leader tries again.
func TestPushersWithoutALog(t *testing.T) {
	b := newPusherFixture(t, 2)
	b.log.failed = cluster.ErrNoQuorum
	b.want("no quorum", "t0:/0 t1:/0 ")
	b.log.failed = nil
	b.want("again", "t0:n-1/1 t1:n-2/2 ")
}

// A member whose settings forbid the push gives the target up at once, also to a member
// that has failed to reach it before.
func TestPushersThatMayNot(t *testing.T) {
	b := newPusherFixture(t, 1)
	b.want("at first", "t0:n-1/1 ")
	b.mine = []*pb.TargetState{{Name: "t0", Epoch: 1, State: "forbidden", FailingMs: 1}}
	b.want("n-1 may not", "t0:n-2/2 ")
	b.mine = nil
	b.hear("n-2", &pb.TargetState{Name: "t0", Epoch: 2, State: "unreachable", FailingMs: 11000})
	b.want("n-2 cannot reach it", "t0:n-3/3 ")
	b.hear("n-3", &pb.TargetState{Name: "t0", Epoch: 3, State: "forbidden", FailingMs: 1})
	b.want("n-3 may not", "t0:n-2/4 ")
}
