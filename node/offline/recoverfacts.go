package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/members/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// RecoveryFacts holds the facts that an operator needs before giving up a lost majority. It
// is the JSON of `recover --dry-run --json`.
type RecoveryFacts struct {
	Cluster     string           `json:"cluster"`
	Incarnation uint64           `json:"incarnation"`
	Node        string           `json:"node"`
	Name        string           `json:"name"`
	Voter       bool             `json:"voter"`
	Members     []RecoveryMember `json:"members"` // without this node

	Revision  uint64         `json:"revision"` // with everything in the log
	LastIndex uint64         `json:"last_index"`
	LastTerm  uint64         `json:"last_term"`
	Trees     []RecoveryTree `json:"trees"`

	// KnownCommitted is the newest entry that the daemon knew to be committed when it last
	// saved that. Uncertain has the later revisions. They may not have been committed, and
	// a recovery would commit them.
	KnownCommitted uint64              `json:"known_committed"`
	Uncertain      []UncertainRevision `json:"uncertain"`
	Missing        []MissingContent    `json:"missing_content"` // committed, and not on this node

	// Disputed is set if the daemon has met another history, and needs a person to choose.
	Disputed bool `json:"disputed,omitempty"`
}

// RecoveryMember is another member, as known here.
type RecoveryMember struct {
	ID       string     `json:"id"`
	Name     string     `json:"name"`
	Address  string     `json:"address"`
	Voter    bool       `json:"voter"`
	Heard    *time.Time `json:"heard,omitempty"` // last
	Alive    bool       `json:"alive"`           // its daemon answers now
	Leader   bool       `json:"has_leader"`      // and it has a leader
	Revision uint64     `json:"revision,omitempty"`
	Last     uint64     `json:"last_index,omitempty"`
	// Removed is set for a node that the cluster has removed and that still has a vote in
	// Raft's configuration. It counts for the size of the majority, and cannot be part of one.
	Removed bool `json:"removed,omitempty"`
}

// RecoveryTree is a tree as it would be after the recovery.
type RecoveryTree struct {
	Name       string `json:"name"`
	RootDigest string `json:"root_digest"`
	Entries    int    `json:"entries"`
}

// UncertainRevision is a revision that may not have been committed.
type UncertainRevision struct {
	Index    uint64 `json:"index"`
	Revision uint64 `json:"revision"`
	Tree     string `json:"tree"`
	Author   string `json:"author"`
	Changes  int    `json:"changes"`
	First    string `json:"first_path"`
}

// MissingContent is committed content that this node does not have.
type MissingContent struct {
	Tree   string `json:"tree"`
	Path   string `json:"path"`
	Digest string `json:"digest"`
	Size   int64  `json:"size"`
}

// uncertain notes an entry that may not have been committed.
func (f *RecoveryFacts) uncertain(t raftstore.Tailing) {
	p := t.Command.GetPropose()
	if rev := t.Outcome.GetResult().GetRevision(); p != nil && rev > 0 {
		u := UncertainRevision{Index: t.Index, Revision: rev, Tree: p.GetTree(), Author: p.GetId().GetNode(), Changes: len(p.GetChanges())}
		if len(p.GetChanges()) > 0 {
			u.First = string(p.GetChanges()[0].GetPath())
		}
		f.Uncertain = append(f.Uncertain, u)
	}
}

// Needless returns why the cluster needs no recovery, and nil if it needs one.
func (f *RecoveryFacts) Needless() error {
	if f.Disputed {
		return nil
	}
	if f.Voter && !slices.ContainsFunc(f.Members, func(m RecoveryMember) bool { return m.Voter }) {
		return errors.New("this node is already the only voter and needs no other member: let its daemon run")
	}
	// The voters that answer and this node may be a majority, even if they have no leader at this moment.
	e := &AliveError{}
	if f.Voter {
		e.Alive, e.Voters = 1, 1
	}
	for _, m := range f.Members {
		if m.Voter {
			e.Voters++
			if m.Alive {
				e.Alive++
				e.Names = append(e.Names, m.Name)
			}
		}
	}
	if len(e.Names) > 0 && e.Alive >= machine.Majority(e.Voters) {
		return e
	}
	return nil
}

// Newer lists the members that answer and have a longer log than this node.
func (f *RecoveryFacts) Newer() []string {
	newer := lists.Filter(f.Members, func(m RecoveryMember) bool { return m.Alive && (m.Last > f.LastIndex || m.Revision > f.Revision) })
	return lists.Map(newer, func(m RecoveryMember) string { return m.Name })
}

// askTimeout bounds the question to a member that is probably dead. It is long, because a
// living member on a busy machine must not count as dead: its log would be given up. Most
// dead members refuse the connection at once.
const askTimeout = 10 * time.Second

// members lists the others and asks each of them whether it is alive. Raft's own configuration
// says which nodes vote, because the daemon needs a majority of those.
func (r *Recovery) members(ctx context.Context, cfg config.Config) error {
	r.Facts.Members, r.asked = []RecoveryMember{}, r.Now()
	identity, err := transport.LoadIdentity(datadir.IdentityFiles(cfg))
	if err != nil {
		return fmt.Errorf("this node's identity: %w", err)
	}
	members := loggedMembers(r.dir, r.log)
	for _, s := range r.log.Servers {
		if s.Votes() && !cluster.Contains(members, s.ID) {
			r.Facts.Members = append(r.Facts.Members, RecoveryMember{ID: string(s.ID), Name: string(s.ID), Voter: true, Removed: true})
		}
	}
	for _, m := range members {
		if m.ID == r.file.Node {
			r.Facts.Voter = m.Votes()
			continue
		}
		rm := RecoveryMember{ID: string(m.ID), Name: m.Name, Address: m.Address, Voter: m.Votes()}
		if at := r.seen.Members[m.ID].Heard; !at.IsZero() {
			rm.Heard = &at
		}
		r.Facts.Members = append(r.Facts.Members, rm)
	}
	slices.SortFunc(r.Facts.Members, func(a, b RecoveryMember) int { return cmp.Compare(a.Name, b.Name) })
	var asks sync.WaitGroup
	errs := make([]error, len(r.Facts.Members))
	for i, m := range r.Facts.Members {
		if !m.Removed {
			asks.Go(func() { errs[i] = r.hello(ctx, identity, &r.Facts.Members[i]) })
		}
	}
	asks.Wait()
	return errors.Join(errs...)
}

// hello asks a member. It fails only where the answer forbids to go on.
func (r *Recovery) hello(ctx context.Context, identity *transport.Identity, m *RecoveryMember) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	conn, at, err := r.dial(ctx, identity, m.Address)
	var newer *transport.IncarnationError
	switch {
	case errors.As(err, &newer) && newer.Yield():
		return fmt.Errorf("the cluster was recovered already: %s (%s) is of incarnation %s. Start this node's daemon, it rejoins by itself", m.Name, m.Address, newer.Theirs)
	case errors.Is(err, cluster.ErrNotMember):
		return fmt.Errorf("%s: %w", m.Name, err)
	case err != nil && !isGone(err, r.file.Cluster):
		return fmt.Errorf("%s (%s) answers and does not accept this node: it may belong to a working majority, "+
			"and would give up its log for the recovered one. Fix that first: %w", m.Name, m.Address, err)
	case err != nil:
		return nil // as was to be expected
	}
	defer conn.Close()
	if string(at) != m.ID {
		return nil
	}
	m.Alive = true // a node of the cluster answers, although perhaps with an error
	if res, err := pb.NewClusterClient(conn).Hello(ctx, &pb.HelloRequest{State: r.state(ctx)}); err == nil {
		s := res.GetState()
		m.Leader, m.Revision, m.Last = s.GetLeader() != "", s.GetRevision(), s.GetLogLast()
	}
	return nil
}

func (r *Recovery) dial(ctx context.Context, identity *transport.Identity, address string) (*grpc.ClientConn, cluster.NodeID, error) {
	if r.running != nil {
		return r.running.Dial(ctx, address)
	}
	return transport.DialAs(ctx, address, identity, r.file.Cluster, transport.Instance{Incarnation: r.file.CurrentIncarnation()})
}

// state returns what this node says about itself in a hello.
func (r *Recovery) state(ctx context.Context) *pb.NodeState {
	if r.running != nil {
		return r.running.State(ctx)
	}
	return &pb.NodeState{
		Id: string(r.file.Node), ClusterId: r.file.Cluster, Visit: true, ClockNs: time.Now().UnixNano(), Format: machine.MaxFormat,
	}
}

// isGone reports whether a member could not be reached because it is not there. Then no
// program answers, or another one.
func isGone(err error, clusterID string) bool {
	if wrong, ok := errors.AsType[*transport.WrongClusterError](err); ok {
		return wrong.Theirs != "" && wrong.Theirs != clusterID
	}
	return errors.As(err, new(*transport.UnreachableError)) || errors.As(err, new(*transport.NotGatesyncError)) ||
		errors.As(err, new(*transport.PeerMismatchError)) || errors.Is(err, context.DeadlineExceeded)
}

// loggedMembers returns the members of a replayed log, with their roles in Raft and their newest addresses.
func loggedMembers(d datadir.Dir, log raftstore.Replayed) []cluster.Member {
	members, book := log.Machine.Members(), peers.OpenBook(d.PeersPath(), slog.New(slog.DiscardHandler))
	for i, m := range members {
		server, _ := cluster.Find(log.Servers, m.ID)
		address, _ := book.Address(m.ID)
		members[i].Role, members[i].Address = server.Role, cmp.Or(address, m.Address)
	}
	return members
}
