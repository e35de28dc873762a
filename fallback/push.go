package fallback

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/tasks"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// Reader reads one blob. Read fails instead of ending if the content is damaged. ReadAt
// does not verify anything.
type Reader interface {
	io.Reader
	io.ReaderAt
	io.Closer
	Pass() // hints that the blob will not be read again soon, so it need not stay in memory
}

// Store is the part of a blob store that a Push uses. All methods are safe for concurrent use. StoreOf
// adapts a *blob.Store.
type Store interface {
	Has(manifest.Digest) bool                         // whole, perhaps not yet durable
	Size(manifest.Digest) (int64, bool)               // of a blob in the store
	Open(manifest.Digest) (Reader, error)             // the caller closes the reader
	PutKnown(ref manifest.BlobRef, r io.Reader) error // verifies size and digest
	// Begun returns how many bytes an interrupted PutKnown or PutRest has stored of a
	// blob. PutRest continues after them.
	Begun(manifest.Digest) int64
	PutRest(ref manifest.BlobRef, begun int64, r io.Reader) error
	Flush() error // makes all earlier blobs durable
	ID() string   // changes when the store was wiped
}

// Peers returns connections to other nodes. Connections may be shared.
type Peers interface {
	Conn(ctx context.Context, peer cluster.NodeID) (grpc.ClientConnInterface, error)
}

// Share is a directory on a common mount, as a Push uses it; see package share. All methods are safe
// for concurrent use.
type Share interface {
	// Readers returns those of the nodes that can read parcels from the share.
	Readers(nodes []cluster.NodeID) []cluster.NodeID
	// Put writes the blobs of one batch to the share, as one parcel. Every successful
	// Put needs a Release, which says whether every node that was offered the parcel
	// has read it.
	Put(ctx context.Context, blobs []manifest.BlobRef, open func(manifest.Digest) (io.ReadCloser, error)) (parcel string, err error)
	Release(parcel string, taken bool)
	// ParcelName returns the only name that a parcel of these blobs can have.
	ParcelName(blobs []manifest.BlobRef) string
	// Read reads a parcel of another node and passes the needed blobs to put. It calls
	// progress after each read. failed is an error of the share, unstored one of put.
	Read(ctx context.Context, blobs []manifest.BlobRef, needed func(manifest.Digest) bool, put func(manifest.BlobRef, io.Reader) error, beat func()) (failed, unstored error)
	// ReadFailed and ReadSucceeded record whether a node could read a parcel.
	ReadFailed(peer cluster.NodeID, why string)
	ReadSucceeded(peer cluster.NodeID)
}

// Push sends and receives content.
type Push struct {
	self     cluster.NodeID
	store    Store
	peers    Peers
	logger   *slog.Logger
	limits   limits
	links    *linkstate.Links // may be nil
	parts    PartStore        // may be nil
	limiter  sendLimiter
	incoming incomingBlobs
	deltas   *deltaCache
	stats    counters
	observer Observer
	share    Share      // nil: none
	early    EarlyStore // nil: no blob travels before its digest is known

	compressed CompressedStore // nil: no blob travels as it is stored

	sendingEarly sync.Map // has an earlyTransfer for each node to which such a blob is under way; one fills the line

	awaitObsolete func(context.Context, []manifest.BlobRef) bool // see UseObsolete; may be nil

	ctx    context.Context // until Close
	cancel context.CancelFunc
	tasks  tasks.Group

	mu          sync.Mutex // guards the fields below
	lanes       map[laneKey]*lane
	transfers   map[cluster.NodeID]int // running ones, per node
	openStreams map[callKey]int        // that peers have opened to this node
	speeds      map[cluster.NodeID]*speed
}

// Limit bounds the content that this node sends to all others together, in bytes a
// second. 0 means no limit. Small batches do not wait, but they count.
func (p *Push) Limit(perSecond int64) { p.limiter.set(perSecond) }

// NewPush returns the Push of the node self. logger may be nil. No goroutine runs
// before the first use; Close ends them all.
func NewPush(self cluster.NodeID, store Store, peers Peers, logger *slog.Logger) *Push {
	p := &Push{
		self: self, store: store, peers: peers, logger: cmp.Or(logger, slog.New(slog.DiscardHandler)), limits: defaultLimits(),
		limiter: newSendLimiter(0), deltas: newDeltaCache(store),
		lanes: map[laneKey]*lane{}, transfers: map[cluster.NodeID]int{}, openStreams: map[callKey]int{}, speeds: map[cluster.NodeID]*speed{},
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Scratch sets the directory for large deltas. They are kept there in files without
// names while they are needed. The default is the system's directory for temporary
// files. Call Scratch before Register.
func (p *Push) Scratch(dir string) { p.deltas.dir = dir }

// UseShare makes Spread use a share, and lets this node read the parcels of others. The
// caller runs and closes the share. Call it before Register.
func (p *Push) UseShare(share Share) { p.share = share }

// Register serves pb.Content, the receiving end, from the same store. Callers must be
// authenticated, because they can fill the disk.
func (p *Push) Register(s grpc.ServiceRegistrar) { pb.RegisterContentServer(s, &server{push: p}) }

// Close ends all transfers in both directions and waits for them.
func (p *Push) Close() error {
	p.cancel()
	p.tasks.Close()
	p.deltas.shutdown()
	return nil
}

// open is Store.Open for callers that only read from start to end.
func (p *Push) open(d manifest.Digest) (io.ReadCloser, error) { return p.store.Open(d) }

// countWasted counts a blob that arrived in a form that was of no use, and has to be
// sent whole.
func (p *Push) countWasted(peer cluster.NodeID, d manifest.Digest, why error) {
	p.stats.useless.Add(1)
	p.logger.Debug("a blob has to be sent again, whole", "peer", string(peer), "blob", d.Short(), "error", why)
}

// Moved counts blobs, the bytes of their content, and the bytes that were sent for
// them.
type Moved struct{ Blobs, Bytes, Wire int64 }

// Traffic counts all blobs that were moved, and those of them that moved as deltas.
type Traffic struct {
	Moved
	Deltas Moved
}

// Plus returns the sum.
func (m Moved) Plus(o Moved) Moved {
	return Moved{Blobs: m.Blobs + o.Blobs, Bytes: m.Bytes + o.Bytes, Wire: m.Wire + o.Wire}
}

// Minus returns the difference to an earlier count.
func (m Moved) Minus(o Moved) Moved {
	return Moved{Blobs: m.Blobs - o.Blobs, Bytes: m.Bytes - o.Bytes, Wire: m.Wire - o.Wire}
}

// Plus returns the sum.
func (t Traffic) Plus(o Traffic) Traffic {
	return Traffic{t.Moved.Plus(o.Moved), t.Deltas.Plus(o.Deltas)}
}

// Stats counts what a Push has moved since it was created.
type Stats struct {
	Sent     Traffic // to peers, by Spread
	Received Traffic // from peers, by their Spread
	Fetched  Traffic // from peers, by Fetch
	Served   Traffic // to peers, by their Fetch
	Skipped  int64   // offered blobs that the peer already had
	Useless  int64   // blobs that came as a delta or from the middle on, and had to be sent again, whole
	Failed   int64   // transfers that failed
}

// Stats returns the current counts.
func (p *Push) Stats() Stats {
	c := &p.stats
	return Stats{
		Sent: c.sent.read(), Received: c.received.read(), Fetched: c.fetched.read(), Served: c.served.read(),
		Skipped: c.skipped.Load(), Useless: c.useless.Load(), Failed: c.failed.Load(),
	}
}

type counters struct {
	sent, received, fetched, served traffic
	skipped, useless, failed        atomic.Int64
}

type traffic struct{ all, deltas movedCounter }

type movedCounter struct{ blobs, bytes, wire atomic.Int64 }

// carried counts the bytes of the pieces of one message. Each piece counts with its share
// of the packed data.
func (t *traffic) carried(pieces []*pb.Piece, packed []byte) {
	deltas, unpacked := 0, 0
	for _, p := range pieces {
		n := len(p.GetData()) + int(p.GetPacked())
		if p.GetForm() != formWhole && p.GetForm() != formCompressed {
			deltas += n
		}
		unpacked += n
	}
	wire := wireSize(pieces, packed)
	t.all.wire.Add(int64(wire))
	if deltas > 0 {
		t.deltas.wire.Add(int64(deltas) * int64(wire) / int64(unpacked))
	}
}

// arrived counts a blob that was sent completely.
func (t *traffic) arrived(bytes int64, delta bool) {
	t.all.add(bytes)
	if delta {
		t.deltas.add(bytes)
	}
}

func (t *traffic) read() Traffic { return Traffic{t.all.read(), t.deltas.read()} }

func (m *movedCounter) add(bytes int64) {
	m.blobs.Add(1)
	m.bytes.Add(bytes)
}

func (m *movedCounter) read() Moved {
	return Moved{Blobs: m.blobs.Load(), Bytes: m.bytes.Load(), Wire: m.wire.Load()}
}
