package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
)

// Settings are the settings notify and notify_after.
type Settings struct {
	Receiver string
	After    time.Duration
}

// Member is another node of the cluster.
type Member struct {
	ID    cluster.NodeID
	Name  string
	Alive bool
}

// View is what this node knows by itself.
type View struct {
	Cluster, Name string
	Removed       bool // this node is no member any more, so it does not speak for the cluster
	Others        []Member
	Findings      []diagnosis.Finding // of public.Status
}

// Config holds the dependencies of a Notifier.
type Config struct {
	Self     cluster.NodeID
	File     string // keeps the ledger over a restart
	Settings func() Settings
	View     func(context.Context) View
	Alive    func(cluster.NodeID) bool
	// Poll calls Answer on another member.
	Poll   func(context.Context, cluster.NodeID, Request) (Answer, error)
	Logger *slog.Logger
	Host   platform.Host
}

// Notifier is the part of one node in the notifications of its cluster.
type Notifier struct {
	cfg    Config
	saving sync.Mutex
	saved  string // digest of the file's ledger; guarded by saving

	mu       sync.Mutex
	ledger   ledger
	claims   map[cluster.NodeID]claim // of the nodes that have polled this one
	own      *Candidate               // nil while this node cannot send
	sending  bool
	failure  string // of the last delivery
	failedAt int64  // see Candidate
}

// Candidate is a node that has a receiver.
type Candidate struct {
	ID   cluster.NodeID `json:"id"`
	Name string         `json:"name"`
	// FailedAt is when the node last gave way because its deliveries failed, or 0. So failing nodes take turns.
	FailedAt int64  `json:"failed_at,omitempty"`
	Failure  string `json:"failure,omitempty"`
}

// outranks reports whether c rather than other should send. nil outranks nothing.
func (c *Candidate) outranks(other *Candidate) bool {
	if c == nil || other == nil {
		return c != nil
	}
	return c.ID != other.ID && cmp.Or(cmp.Compare(c.FailedAt, other.FailedAt), cmp.Compare(c.ID, other.ID)) < 0
}

// claim is the word of a candidate that it keeps polling.
type claim struct {
	Candidate
	until time.Time
}

// Request is a poll.
type Request struct {
	From   Candidate     `json:"from"`
	For    time.Duration `json:"for"` // the next poll comes within this time
	Digest string        `json:"digest"`
	Ledger ledger        `json:"ledger,omitempty"` // only after an answer with another digest
}

// Answer is the answer to a poll.
type Answer struct {
	Best     *Candidate          `json:"best,omitempty"` // the best candidate that the member knows
	Sending  bool                `json:"sending,omitempty"`
	Findings []diagnosis.Finding `json:"findings,omitempty"`
	Digest   string              `json:"digest"`
	Ledger   ledger              `json:"ledger,omitempty"` // if the digests differ
	// Public is set if the findings have no output of programs.
	Public bool `json:"public,omitempty"`
}

// New reads the ledger of this node. If it is damaged, the node gets the one of the other members.
func New(cfg Config) *Notifier {
	n := &Notifier{cfg: cfg, ledger: ledger{}, claims: map[cluster.NodeID]claim{}}
	var stored ledger
	b, err := os.ReadFile(cfg.File)
	if err == nil {
		err = json.Unmarshal(b, &stored)
	}
	if err == nil {
		n.ledger.merge(stored, time.Now())
	} else if !errors.Is(err, fs.ErrNotExist) {
		cfg.Logger.Warn("the record of notifications cannot be read, so some may be sent again", "err", err)
	}
	n.saved = n.ledger.digest()
	return n
}

// Answer answers the poll of a member. The caller has verified req.From.ID.
func (n *Notifier) Answer(ctx context.Context, req Request) Answer {
	a := Answer{Findings: ownFindings(n.cfg.View(ctx).Findings), Public: true}
	n.mu.Lock()
	now := time.Now()
	n.claims[req.From.ID] = claim{req.From, now.Add(min(req.For, claimTime(maxPollInterval)))}
	n.ledger.merge(req.Ledger, now)
	a.Best, a.Sending, a.Digest = n.best(), n.sending, n.ledger.digest()
	if a.Digest != req.Digest {
		a.Ledger = maps.Clone(n.ledger)
	}
	n.mu.Unlock()
	if len(req.Ledger) > 0 {
		n.save()
	}
	return a
}

// best returns the best candidate that this node knows, or nil. The caller holds mu.
func (n *Notifier) best() *Candidate {
	best := n.own
	for id, c := range n.claims {
		if time.Now().After(c.until) || !n.cfg.Alive(id) {
			delete(n.claims, id)
		} else if c.outranks(best) {
			best = &c.Candidate
		}
	}
	return best
}

// snapshot returns a copy of the ledger.
func (n *Notifier) snapshot() ledger {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.ledger)
}

// save writes the ledger if it has changed. A failure does not stop notifications, because they
// must report a full disk too.
func (n *Notifier) save() {
	if !n.saving.TryLock() { // the disk may hang; the next round saves the rest
		return
	}
	defer n.saving.Unlock()
	l := n.snapshot()
	digest := l.digest()
	if digest == n.saved {
		return
	}
	b, err := json.Marshal(l)
	if err == nil {
		err = atomicfile.Replace(n.cfg.File, b, 0o600, nil)
	}
	if err != nil {
		n.cfg.Logger.Warn("the record of notifications cannot be written", "err", err)
		return
	}
	n.saved = digest
}
