package members

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/members/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

const (
	returnCheckInterval = time.Second
	// leaderlessTimeout is how long a node is without a leader before it asks whether it is still a
	// member. A node that the others refuse asks at once.
	leaderlessTimeout = 4 * time.Second
	firstReturnDelay  = time.Second
	maxReturnDelay    = 10 * time.Second
	returnTimeout     = 12 * time.Second
	// maxProbes bounds the remembered addresses that one attempt dials.
	maxProbes = 16
)

// ErrReturned reports that this node has found its cluster again after a long absence. It has to be
// opened anew, because its name and the members that it knows may be outdated.
var ErrReturned = errors.New("this node has returned to the cluster")

// Returner makes this node a member again after it has left or was forgotten. The node keeps its
// id, its log and the records of its trees, so it catches up like any member that was offline.
type Returner struct {
	Members  *Members
	Server   *transport.Server
	Identity *transport.Identity
	Seeds    []string
	// Request returns the facts about this node, without its certificate.
	Request   func() *pb.ReturnRequest
	Quorum    func() bool
	Disowned  func() bool
	Departing func() bool
	// Save records the name under which this node has returned.
	Save func(name string) error
	// SaveChoice records what Request needs about this node's role.
	SaveChoice func(wish cluster.Role, standby bool) error
	Logger     *slog.Logger
}

// Run ends with ErrReturned once the node has returned, and with nil when ctx ends.
func (r *Returner) Run(ctx context.Context) error {
	retry := backoff.Backoff{First: firstReturnDelay, Max: maxReturnDelay}
	led, next := time.Now(), time.Time{}
	return periodic.UntilError(ctx, returnCheckInterval, func() error {
		switch disowned := r.Disowned(); {
		case r.Departing() || r.Quorum() && !disowned:
			led, next = time.Now(), time.Time{}
			retry.Reset()
			r.saveChoice()
		case (disowned || time.Since(led) >= leaderlessTimeout) && time.Now().After(next):
			pulse.Busy(ctx, pulse.Long)
			defer func() { next = time.Now().Add(retry.Next()) }()
			return r.attempt(ctx)
		}
		return nil
	})
}

// saveChoice keeps this node's role outside of the log, which a node without a leader cannot read.
func (r *Returner) saveChoice() {
	if !r.Members.log.CaughtUp() {
		return
	}
	if m, ok := cluster.Find(r.Members.log.Members(), r.Members.self); ok {
		if err := r.SaveChoice(m.Wish, m.Standby); err != nil {
			r.Logger.Warn("cannot store this node's role", "err", err)
		}
	}
}

// probe is the result of dialing one address as a member.
type probe struct {
	addr string
	node cluster.NodeID
	err  error
}

// attempt asks the members that refuse this node to readmit it.
func (r *Returner) attempt(ctx context.Context) error {
	for _, p := range r.probeAll(ctx) {
		switch {
		case r.Departing() || ctx.Err() != nil:
			return nil
		case p.err == nil && p.node != r.Members.self && !r.Members.Is(p.node) && !r.Members.log.Removed(p.node):
			return ErrReturned // this node refuses members that have joined while it was cut off
		case errors.Is(p.err, cluster.ErrNotMember):
			res, err := r.ask(ctx, p.addr)
			if err == nil {
				return r.take(res)
			}
			r.Logger.Debug("a member does not readmit this node", "addr", p.addr, "err", err)
			if errors.Is(err, cluster.ErrNotMember) {
				return nil
			}
		}
	}
	return nil
}

func (r *Returner) probeAll(ctx context.Context) []probe {
	var addresses []string
	for _, m := range r.Members.book.Members() { // in a random order
		if m.ID != r.Members.self && len(addresses) < maxProbes {
			addresses = append(addresses, m.Address)
		}
	}
	for _, seed := range r.Seeds {
		addresses = append(addresses, peers.SeedAddresses(ctx, seed)...)
	}
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	return await.All(addresses, func(addr string) probe {
		node, err := peers.Knock(ctx, r.Server, addr, peers.HelloTimeout)
		return probe{addr, node, err}
	})
}

func (r *Returner) ask(ctx context.Context, addr string) (res *pb.ReturnResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, returnTimeout)
	defer cancel()
	req := r.Request()
	req.CertificatesDer = r.Identity.Chain()
	if req.CsrDer, err = r.Identity.CSR(); err != nil {
		return nil, err
	}
	conn, err := r.Server.DialReturn(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	return pb.NewReturnClient(conn).Return(ctx, req)
}

// take stores the answer of a member.
func (r *Returner) take(res *pb.ReturnResponse) error {
	r.Members.book.Learn(peers.FromMessages(res.GetMembers())...)
	if !res.GetReadmitted() {
		return nil // the member had not read yet that this node has joined
	}
	if err := r.Save(res.GetName()); err != nil {
		return err
	}
	return ErrReturned
}
