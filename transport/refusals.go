package transport

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
)

const (
	// refusalLogInterval is how often one kind of refusal is logged for one peer.
	refusalLogInterval = time.Minute
	// maxRefusals bounds the number of peers and kinds that are counted
	// separately.
	maxRefusals = 512
)

// Refusals logs refused messages. It logs the first one at once, and after that a
// count at most once a minute. So a peer that sends a million bad messages fills
// neither the log file nor the memory. Safe for concurrent use. It has no
// goroutine: the first refusal after the minute logs the count.
type Refusals struct {
	logger *slog.Logger
	now    func() time.Time

	mu    sync.Mutex
	known map[refusalKey]*refusalCount
}

type refusalKey struct{ peer, kind string }

type refusalCount struct {
	told   time.Time
	untold int
}

// NewRefusals logs to log; nil: nowhere.
func NewRefusals(logger *slog.Logger) *Refusals {
	logger = cmp.Or(logger, slog.New(slog.DiscardHandler))
	return &Refusals{logger: logger, now: time.Now, known: map[refusalKey]*refusalCount{}}
}

// Note records a refusal. peer is a node's id, or an address if the node is
// unknown. kind is one of a few fixed words, never text from the peer.
func (r *Refusals) Note(peer, kind string, why error) {
	times := r.due(refusalKey{peer, kind})
	switch {
	case times == 1:
		r.logger.Warn("refused", "peer", peer, "what", kind, "err", why)
	case times > 1:
		r.logger.Warn("refused repeatedly", "peer", peer, "what", kind, "times", times, "err", why)
	}
}

// due returns the number of refusals for the line that is due, and 0 if none is.
func (r *Refusals) due(key refusalKey) (times int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	c := r.known[key]
	if c == nil {
		if len(r.known) >= maxRefusals {
			maps.DeleteFunc(r.known, func(_ refusalKey, c *refusalCount) bool { return now.Sub(c.told) >= refusalLogInterval })
		}
		if len(r.known) >= maxRefusals {
			key = refusalKey{peer: "many others", kind: key.kind} // one for each kind
		}
		if c = r.known[key]; c == nil {
			c = &refusalCount{}
			r.known[key] = c
		}
	}
	c.untold++
	if !c.told.IsZero() && now.Sub(c.told) < refusalLogInterval {
		return 0
	}
	times, c.untold, c.told = c.untold, 0, now
	return times
}

// refusalRecorder records each call that failed through a mistake of the caller. It
// includes calls that gRPC itself refuses before any handler or interceptor sees
// them.
type refusalRecorder struct{ refusals *Refusals }

type methodKey struct{}

// TagRPC implements stats.Handler.
func (refusalRecorder) TagRPC(ctx context.Context, i *stats.RPCTagInfo) context.Context {
	return context.WithValue(ctx, methodKey{}, i.FullMethodName)
}

// HandleRPC implements stats.Handler.
func (w refusalRecorder) HandleRPC(ctx context.Context, s stats.RPCStats) {
	end, ok := s.(*stats.End)
	if !ok || end.Error == nil {
		return
	}
	switch status.Code(end.Error) {
	case codes.InvalidArgument, codes.PermissionDenied, codes.Unauthenticated, codes.ResourceExhausted, codes.Unimplemented, codes.OutOfRange:
		id, _ := Peer(ctx)
		method, _ := ctx.Value(methodKey{}).(string)
		w.refusals.Note(string(id), method, end.Error)
	}
}

// TagConn implements stats.Handler.
func (refusalRecorder) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

// HandleConn implements stats.Handler.
func (refusalRecorder) HandleConn(context.Context, stats.ConnStats) {}
