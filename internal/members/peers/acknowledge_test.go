package peers

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// fleet is a cluster in memory, by id.
type fleet map[cluster.NodeID]*fleetNode

type fleetNode struct {
	fleet
	parent  cluster.NodeID // "": a member of Raft
	delay   time.Duration  // of its answers
	applied atomic.Uint64
	hellos  atomic.Int64 // that it has answered
	beats   *Heartbeats
	conn    *grpc.ClientConn
}

func (f fleet) IsObserver(id cluster.NodeID) bool   { return f[id].parent != "" }
func (f fleet) IsMember(cluster.NodeID) bool        { return true }
func (f fleet) Disowned() bool                      { return false }
func (n *fleetNode) Observes() bool                 { return n.parent != "" }
func (n *fleetNode) Parent() (cluster.NodeID, bool) { return n.parent, n.Observes() }

func (f fleet) Dial(_ context.Context, id cluster.NodeID) (*grpc.ClientConn, error) {
	return f[id].conn, nil
}

func (n *fleetNode) Hello(ctx context.Context, req *pb.HelloRequest) (*pb.HelloResponse, error) {
	if err := await.For(ctx, n.delay); err != nil {
		return nil, err
	}
	n.hellos.Add(1)
	return n.beats.Answer(ctx, cluster.NodeID(req.GetState().GetId()), req)
}

func (f fleet) start(t *testing.T) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for id, n := range f {
		var partners []cluster.Member
		for other := range f {
			if other == n.parent || other != id && !n.Observes() && !f.IsObserver(other) {
				partners = append(partners, cluster.Member{ID: other})
			}
		}
		n.fleet, n.beats = f, New(Config{
			Self: id, Members: func() []cluster.Member { return slices.Clone(partners) }, Dial: f, Topology: n,
			Book:  OpenBook(filepath.Join(t.TempDir(), "peers"), slog.New(slog.DiscardHandler)),
			State: func(context.Context) *pb.NodeState { return &pb.NodeState{Id: string(id), Applied: n.applied.Load()} },
		})
		server, port := grpc.NewServer(), bufconn.Listen(64<<10)
		pb.RegisterHeartbeatServer(server, HelloServer{Hello: n.Hello})
		n.beats.Register(server)
		running.Go(func() { _ = server.Serve(port) })
		var err error
		n.conn, err = grpc.NewClient("passthrough:///node", grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return port.DialContext(ctx) }))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.conn.Close(); server.Stop() })
	}
	for _, n := range f {
		running.Go(func() { _ = n.beats.Run(t.Context()) })
	}
}

// All times are virtual. The regular hellos come on the full second, so none of them helps.
func TestAcknowledgementNeedsNoRegularHello(t *testing.T) {
	for _, waiter := range []cluster.NodeID{"left", "right", "cousin"} {
		synctest.Test(t, func(t *testing.T) {
			f := fleet{"left": {}, "right": {}, "child": {parent: "left"}, "leaf": {parent: "child"}, "cousin": {parent: "right"}}
			f.start(t)
			time.Sleep(5100 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			if err := f[waiter].beats.Await(ctx, "leaf", func(_ Heard, alive bool) bool { return alive }); err != nil {
				t.Fatalf("%s does not hear of the leaf: %v", waiter, err)
			}
			time.AfterFunc(50*time.Millisecond, func() {
				f["leaf"].applied.Store(7)
				f["leaf"].beats.Acknowledge()
			})
			if err := f[waiter].beats.WaitApplied(ctx, "leaf", 7); err != nil || f["leaf"].applied.Load() != 7 {
				t.Errorf("%s ends its wait at revision %d: %v", waiter, f["leaf"].applied.Load(), err)
			}
		})
	}
}

func TestObserverHearsAllThroughABusyParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fleet{
			"top": {delay: 80 * time.Millisecond}, "cousin": {parent: "top"},
			"child": {parent: "top", delay: time.Millisecond}, "leaf": {parent: "child"},
		}
		f.start(t)
		time.Sleep(2500 * time.Millisecond) // virtual
		f["leaf"].beats.HearAll()
		time.Sleep(time.Second)
		if !f["leaf"].beats.Alive("cousin") {
			t.Error("the leaf has not heard of its cousin")
		}
	})
}

// load lets all nodes load a revision, and returns how many hellos follow before the next regular ones.
func (f fleet) load(rev uint64) (hellos int64) {
	for _, n := range f {
		n.hellos.Store(0)
	}
	for _, n := range f {
		n.applied.Store(rev)
		n.beats.Acknowledge()
	}

	time.Sleep(100 * time.Millisecond) // virtual
	for _, n := range f {
		hellos += n.hellos.Load()
	}
	return hellos
}

func TestOnlyAnAwaitedRevisionCausesExtraHellos(t *testing.T) {
	for _, waiter := range []cluster.NodeID{"left", "right", "cousin"} {
		synctest.Test(t, func(t *testing.T) {
			f := fleet{"left": {}, "right": {}, "child": {parent: "left"}, "leaf": {parent: "child"}, "cousin": {parent: "right"}}
			f.start(t)
			time.Sleep(5010 * time.Millisecond)

			// The second wait begins while the subscription of the first one lasts.
			for rev := uint64(7); rev <= 8; rev++ {
				if hellos := f.load(rev); hellos > 0 {
					t.Errorf("revision %d has caused %d hellos, although no command waits", rev, hellos)
				}

				ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
				_ = f[waiter].beats.Await(ctx, "leaf", func(_ Heard, alive bool) bool { return alive })
				if err := f[waiter].beats.WaitApplied(ctx, "leaf", manifest.Revision(rev)); err != nil {
					t.Errorf("%s waits for revision %d: %v", waiter, rev, err)
				}
				time.Sleep(50 * time.Millisecond)
				cancel()
			}
		})
	}
}
