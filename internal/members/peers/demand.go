package peers

import (
	"context"
	"math"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Extra hellos are only of use to a command that waits for a revision. That revision goes up and across in the hellos that
// ask for all states. No node can call an observer, so each observer keeps a stream open on which its parent passes it down.

// nothingUnsent is higher than any revision.
const nothingUnsent manifest.Revision = math.MaxUint64

// demand decides whether an extra hello is due. Safe for concurrent use.
type demand struct {
	changed await.Broadcast // of awaited or source

	mu      sync.Mutex
	awaited manifest.Revision // the newest revision for which a command has waited
	unsent  manifest.Revision // the oldest revision from which a member has moved on since the last extra hello
	told    manifest.Revision // what the last extra hello has said about this node
	source  cluster.NodeID    // the parent whose stream is open, or ""
}

// raise notes that a command waits for a revision, and reports whether that is news.
func (d *demand) raise(rev manifest.Revision) bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	if rev <= d.awaited {
		return false
	}
	d.awaited = rev
	d.changed.Send()
	return true
}

func (d *demand) newest() manifest.Revision {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.awaited
}

// movedOn notes that a member below this node has loaded more than a revision.
func (d *demand) movedOn(from manifest.Revision) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsent = min(d.unsent, from)
}

// selfMovedOn is movedOn for this node.
func (d *demand) selfMovedOn() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsent = min(d.unsent, d.told)
}

// isKnown reports whether this node learns of each awaited revision. parent is "" for a member of Raft.
func (d *demand) isKnown(parent cluster.NodeID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return parent == "" || parent == d.source
}

// isDue reports whether a command may wait for unsent progress. A node that does not learn of that has to assume it.
func (d *demand) isDue(parent cluster.NodeID) bool {
	isKnown := d.isKnown(parent)

	d.mu.Lock()
	defer d.mu.Unlock()
	return d.unsent < d.awaited || d.unsent != nothingUnsent && !isKnown
}

// sending notes that an extra hello is being made, and that this node has loaded a revision.
// It returns what to pass to movedOn if the hello cannot be sent.
func (d *demand) sending(loaded manifest.Revision) (unsent manifest.Revision) {
	d.mu.Lock()
	defer d.mu.Unlock()

	unsent = d.unsent
	d.unsent, d.told = nothingUnsent, loaded
	return unsent
}

func (d *demand) setSource(parent cluster.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.source != parent {
		d.source = parent
		d.changed.Send()
	}
}

// raiseDemand makes this node and those below it report as soon as they have loaded a revision.
func (p *Heartbeats) raiseDemand(rev manifest.Revision) {
	if p.demand.raise(rev) {
		p.acks.Send()
	}
}

// parent returns the node that feeds this observer, or "".
func (p *Heartbeats) parent() cluster.NodeID {
	if id, known := p.cfg.Topology.Parent(); known && p.Observes() {
		return id
	}
	return ""
}

// demandStream is an observer's stream from its parent. It belongs to the goroutine of Run.
type demandStream struct {
	parent cluster.NodeID
	cancel context.CancelFunc
	ended  chan struct{} // nil: none was opened
}

// renew opens a stream to the present parent, unless one is open.
func (s *demandStream) renew(ctx context.Context, p *Heartbeats, calls *sync.WaitGroup) {
	parent := p.parent()
	if s.ended != nil {
		if s.parent != parent {
			s.cancel()
		}
		if !await.IsClosed(s.ended) {
			return
		}
	}
	if parent == "" || !p.Alive(parent) {
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	*s = demandStream{parent: parent, cancel: cancel, ended: ended}
	calls.Go(func() {
		defer close(ended)
		defer cancel()
		_ = p.followDemand(ctx, parent) // the next hello opens the stream again
	})
}

// followDemand takes the awaited revisions from a parent until the stream fails.
func (p *Heartbeats) followDemand(ctx context.Context, parent cluster.NodeID) error {
	conn, err := p.cfg.Dial.Dial(ctx, parent)
	if err != nil {
		return err
	}
	stream, err := pb.NewDemandClient(conn).Follow(ctx, &pb.DemandRequest{})
	if err != nil {
		return err
	}

	defer p.acks.Send() // a command may have begun to wait meanwhile
	defer p.demand.setSource("")
	for {
		awaited, err := stream.Recv()
		if err != nil {
			return err
		}
		p.demand.setSource(parent)
		p.raiseDemand(manifest.Revision(awaited.GetRevision()))
	}
}

// Register serves pb.Demand for the observers that this node feeds.
func (p *Heartbeats) Register(s grpc.ServiceRegistrar) {
	pb.RegisterDemandServer(s, demandServer{of: p})
}

type demandServer struct {
	pb.UnimplementedDemandServer
	of *Heartbeats
}

// Follow implements pb.DemandServer. It fails while a node above has an older version, so that the caller acknowledges each revision.
func (s demandServer) Follow(_ *pb.DemandRequest, stream grpc.ServerStreamingServer[pb.AwaitedRevision]) error {
	for demand := &s.of.demand; ; {
		changed := demand.changed.Next()
		if !demand.isKnown(s.of.parent()) {
			return status.Error(codes.FailedPrecondition, "this node is not told which revisions are awaited")
		}
		if err := stream.Send(&pb.AwaitedRevision{Revision: uint64(demand.newest())}); err != nil {
			return err
		}
		if !await.Next(stream.Context(), changed, nil) {
			return stream.Context().Err()
		}
	}
}
