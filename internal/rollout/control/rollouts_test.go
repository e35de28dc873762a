package control

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// rolloutFixture is a cluster of three members with one tree. Its gateways do at once what a rollout
// lets them do. The leader can change.
type rolloutFixture struct {
	*RolloutControl
	t     *testing.T
	log   *leaderLog
	at    time.Time
	since time.Time
	seq   uint64
	sick  map[string]string // why the gateways of these members fail
	away  map[string]bool
	says  map[string][]*pb.TreeState // what these members report instead of the usual
}

func newRolloutFixture(t *testing.T) *rolloutFixture {
	b := &rolloutFixture{t: t, at: time.Unix(1000, 0), log: &leaderLog{Machine: machine.NewMachine()}, sick: map[string]string{},
		away: map[string]bool{}}
	b.says = map[string][]*pb.TreeState{}
	b.log.SetVoters([]string{"n-1", "n-2", "n-3"})
	for i := 1; i <= 3; i++ {
		b.log.say(t, &pb.Command{Do: &pb.Command_PutMember{PutMember: &pb.PutMember{Member: &pb.Member{
			Id: fmt.Sprint("n-", i), Name: fmt.Sprint("gw", i), Store: fmt.Sprint("s-", i), Format: machine.MaxFormat,
		}}}})
	}
	b.log.say(t, &pb.Command{Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: machine.MaxFormat}}})
	b.log.say(t, &pb.Command{Do: &pb.Command_PutTree{PutTree: &pb.PutTree{Name: "site", Id: "t-1", Generation: 1}}})
	b.lead("n-1")
	return b
}

// lead makes another member the leader, which remembers nothing.
func (b *rolloutFixture) lead(id cluster.NodeID) {
	b.log.leader, b.since = id, b.at
	now := func() time.Time { return b.at }
	b.RolloutControl = &RolloutControl{
		Self: id, Log: b.log, Now: now, Logger: slog.New(slog.DiscardHandler), Has: func(manifest.Digest) bool { return true },
		Gateways: Gateways{
			Self: id, Members: b.log.Members, Peers: peers.New(peers.Config{Self: id, Now: now}), Now: now,
			Own: func() []*pb.TreeState { return b.state(string(id)) },
		},
		Spread: func(context.Context, []manifest.BlobRef, manifest.Bases) ([]manifest.Receipt, error) {
			return []manifest.Receipt{{Node: "n-1", Store: "s-1"}, {Node: "n-3", Store: "s-3"}}, nil
		},
	}
}

func (b *rolloutFixture) state(id string) []*pb.TreeState {
	if states, ok := b.says[id]; ok {
		return states
	}
	v, _ := b.log.View("site")
	s := &pb.TreeState{Name: "site", Applied: uint64(v.ReleasedTo(id)), Health: &pb.TreeHealth{}}
	if v.Rollout.Reached(id) && v.Rollout != nil {
		s.Health.Failed = b.sick[id]
	}
	return []*pb.TreeState{s}
}

// edit commits a file that is released step by step.
func (b *rolloutFixture) edit(node, text string) {
	b.seq++
	v, _ := b.log.View("site")
	now, _ := v.Manifest.Get("a")
	c := manifest.Changeset{
		ID: manifest.ChangesetID{Node: node, Seq: b.seq}, Tree: "site", Rollout: &manifest.RolloutRules{Canary: 1, StepPercent: 25, HealthFor: 5 * time.Second},
		Changes:  []manifest.Change{{Path: "a", Expect: now.Revision, New: manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: int64(len(text)), Digest: manifest.DigestOf([]byte(text))}}},
		Receipts: []manifest.Receipt{{Node: "n-1", Store: "s-1"}, {Node: "n-2", Store: "s-2"}},
	}
	b.log.say(b.t, &pb.Command{Do: &pb.Command_Propose{Propose: proto.FromChangeset(c)}})
}

// run lets some seconds pass, and returns which members may take everything at the end, and the
// text of the file.
func (b *rolloutFixture) run(seconds int) string {
	for range seconds {
		b.at = b.at.Add(time.Second)
		for i := 1; i <= 3; i++ {
			if id := fmt.Sprint("n-", i); id != string(b.Self) && !b.away[id] {
				if err := b.Gateways.Peers.Hear(cluster.NodeID(id), &pb.NodeState{Id: id, Trees: b.state(id)}, nil); err != nil {
					b.t.Fatal(err)
				}
			}
		}
		b.Step(context.Background(), b.since)
	}
	v, _ := b.log.View("site")
	var have []string
	for i := 1; i <= 3; i++ {
		if v.Rollout.Reached(fmt.Sprint("n-", i)) {
			have = append(have, fmt.Sprint(i))
		}
	}
	for _, text := range []string{"old", "new", "newer"} {
		if v.Manifest.Entry("a").Digest == manifest.DigestOf([]byte(text)) {
			have = append(have, text)
		}
	}
	return strings.Join(have, " ")
}

func (b *rolloutFixture) want(seconds int, want string) {
	b.t.Helper()
	if got := b.run(seconds); got != want {
		b.t.Fatalf("after %d seconds: %q, want %q", seconds, got, want)
	}
}

func TestRolloutGoesOnWhileGatewaysAreHealthy(t *testing.T) {
	b := newRolloutFixture(t)
	b.edit("n-2", "old")
	b.want(20, "1 2 3 old")
	b.edit("n-2", "new")
	b.want(5, "2 new")
	b.want(2, "1 2 new")
	b.lead("n-3") // which begins to count anew
	b.want(5, "1 2 new")
	b.want(2, "1 2 3 new")
}

// A change that makes a gateway ill is taken back by whichever node leads.
func TestRolloutIsTakenBackByTheNextLeader(t *testing.T) {
	b := newRolloutFixture(t)
	b.edit("n-2", "old")
	b.run(20)
	b.edit("n-2", "new")
	b.sick["n-2"] = "it answers 500"
	spread := b.Spread
	b.Spread = func(context.Context, []manifest.BlobRef, manifest.Bases) ([]manifest.Receipt, error) {
		return nil, context.DeadlineExceeded
	}
	b.want(3, "2 new") // decided, and not done
	b.lead("n-3")
	b.Spread = spread
	b.want(1, "1 2 3 old")
	if c := b.log.History("site", 0, 1)[0]; c.TakesBack != 2 || !strings.Contains(c.Message, "gw2: it answers 500") || c.ID.Node != "n-3" {
		t.Errorf("%+v", c)
	}
}

// A canary may restart. If it stays away, the change is taken back.
func TestRolloutWithACanaryThatIsAway(t *testing.T) {
	b := newRolloutFixture(t)
	b.edit("n-1", "old")
	b.run(20)
	b.edit("n-2", "new")
	b.want(1, "2 new")
	b.away["n-2"] = true
	b.want(9, "2 new")
	b.away["n-2"] = false
	b.want(7, "1 2 new")
	b.away["n-2"] = true
	b.want(12, "1 2 3 old")
}

// Nodes that are away do not delay a rollout.
func TestRolloutWithoutANodeThatIsAway(t *testing.T) {
	b := newRolloutFixture(t)
	b.away["n-3"] = true
	b.edit("n-1", "new")
	b.want(7, "1 2 new")
	b.want(7, "1 2 3 new")
}

// A change that was healthy for long enough stays when a later one fails.
func TestRolloutGoesOnWithoutTheLaterChange(t *testing.T) {
	b := newRolloutFixture(t)
	b.edit("n-2", "old")
	b.run(20)
	b.edit("n-2", "new")
	b.want(7, "1 2 new")
	b.edit("n-2", "newer")
	b.want(1, "2 newer")
	b.sick["n-2"] = "it answers 500"
	b.want(1, "2 newer") // decided
	b.sick["n-2"] = ""
	b.want(1, "1 2 new")
	b.want(13, "1 2 3 new")
	if c := b.log.History("site", 0, 1)[0]; c.TakesBack != 3 || !strings.Contains(c.Message, "rollout of revision 3 has failed") {
		t.Errorf("%+v", c)
	}
}

// The first files of a tree are not deleted because the gateway is not healthy yet.
func TestRolloutOfTheFirstFiles(t *testing.T) {
	b := newRolloutFixture(t)
	b.sick["n-1"] = "it is not configured"
	b.edit("n-1", "new")
	b.want(5, "1 new")
	v, _ := b.log.View("site")
	if r := v.Rollout; r.State != manifest.RolloutPaused || !strings.Contains(r.Why, "would delete 1 of 1 files") {
		t.Errorf("%+v", r)
	}
}

// lastCommand is a log that only keeps the last command.
type lastCommand struct {
	*leaderLog
	got *pb.Command
}

func (l *lastCommand) Do(_ context.Context, c *pb.Command) (*pb.Outcome, error) {
	l.got = c
	return &pb.Outcome{}, nil
}

func TestATakeBackAlwaysFitsTheLog(t *testing.T) {
	for files, retries := range map[int]int{10_000: 1, machine.MaxEntry: 0} {
		log := &lastCommand{}
		again := []takeback.Retry{{Changes: make([]uint32, files)}}
		step := RolloutStep{Action: machine.RolloutRevert, verdict: takeback.FollowUp{Retries: again}}
		err := (&RolloutControl{Log: log}).steer(t.Context(), "site", 1, step, nil)
		if got := len(log.got.GetSteerRollout().GetRetries()); err != nil || got != retries {
			t.Errorf("%d innocent files: %d retries, error %v", files, got, err)
		}
	}
}
