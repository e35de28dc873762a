package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Recovery is a stopped node that may become the only voter of its cluster's next
// incarnation, because the majority is permanently lost. It holds the lock of the data
// directory until Close.
type Recovery struct {
	Facts RecoveryFacts
	Now   func() time.Time // time.Now, but for tests

	dir  datadir.Dir
	lock *os.File
	file datadir.NodeFile
	log  raftstore.Replayed
	seen datadir.SeenFile

	running *RunningNode // nil if the node is stopped

	ask   func() error // asks the members again whether they are alive
	asked time.Time    // last
}

// OpenRecovery reads the local log and asks the other members whether they are
// alive. It changes nothing.
func OpenRecovery(ctx context.Context, cfg config.Config) (_ *Recovery, err error) {
	d := datadir.Dir(cfg.DataDir)
	if _, err := d.ReadNode(); err != nil {
		return nil, err
	}
	r := &Recovery{dir: d, Now: time.Now}
	if r.lock, err = d.Lock(); err != nil {
		return nil, err
	}
	if err := r.open(ctx, cfg); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// Close unlocks the data directory.
func (r *Recovery) Close() error { return r.lock.Close() }

func (r *Recovery) open(ctx context.Context, cfg config.Config) error {
	if err := r.readLog(); err != nil {
		return err
	}
	r.ask = func() error { return r.members(ctx, cfg) }
	if err := r.ask(); err != nil {
		return err
	}
	if r.running != nil {
		r.listTrees(r.running.Has)
		return nil
	}
	blobs, err := content.OpenBlobs(r.dir, cfg, nil)
	if err != nil {
		return err
	}
	r.listTrees(blobs.Has)
	return blobs.Close()
}

func (r *Recovery) readLog() (err error) {
	if r.file, err = r.dir.ReadNode(); err != nil {
		return err
	}
	if r.file.YieldTo != 0 {
		return fmt.Errorf("the cluster was recovered on another node already: start this node's daemon, it rejoins by itself")
	}
	if !raftstore.Exists(r.dir.Raft()) {
		return &datadir.PartError{DataDir: string(r.dir), Part: "raft"}
	}
	if seen, err := datadir.ReadSeen(r.dir.SeenPath()); err == nil { // a hint that may not be there
		r.seen = seen
	}
	r.Facts = RecoveryFacts{
		Members: []RecoveryMember{}, Trees: []RecoveryTree{}, Uncertain: []UncertainRevision{}, Missing: []MissingContent{}, // [] in JSON, not null
		Cluster: r.file.Cluster, Node: string(r.file.Node), Name: r.file.Name, Incarnation: r.file.CurrentIncarnation().Number(),
		KnownCommitted: r.seen.Applied,
	}
	if r.running != nil {
		r.log, err = r.running.Log.Replay(r.seen.Applied, r.Facts.uncertain)
	} else {
		r.log, err = raftstore.Replay(r.dir.Raft(), 0, r.seen.Applied, r.Facts.uncertain)
	}
	if err != nil {
		return err
	}
	m := r.log.Machine
	if id, _, _ := m.Cluster(); id != r.file.Cluster {
		return fmt.Errorf("this node's log is empty: it has not received the cluster's yet. Recover on another survivor, or `gatesync restore-cluster` from a backup")
	}
	if !cluster.Contains(m.Members(), r.file.Node) {
		return fmt.Errorf("this node's own log says that it is not a member of the cluster any more: recover on another survivor. "+
			"To come back, "+cluster.JoinAgain+": %w", cluster.ErrNotMember)
	}
	r.Facts.Revision, r.Facts.LastIndex, r.Facts.LastTerm = uint64(m.Revision()), r.log.End, r.log.LastTerm
	return nil
}

// maxAnswerAge is the greatest age of the members' answers when Do begins. A person may have
// thought for a long time before confirming.
const maxAnswerAge = 10 * time.Second

func (r *Recovery) listTrees(has func(manifest.Digest) bool) {
	for _, t := range r.log.Machine.Trees() {
		view, _ := r.log.Machine.View(t.Name)
		tree := RecoveryTree{Name: t.Name, RootDigest: view.Manifest.RootDigest().String()}
		for p, n := range view.Manifest.All {
			tree.Entries++
			if n.Entry.HasContent() && !has(n.Entry.Digest) {
				r.Facts.Missing = append(r.Facts.Missing, MissingContent{Tree: t.Name, Path: string(p), Digest: n.Entry.Digest.String(), Size: n.Entry.Size})
			}
		}
		r.Facts.Trees = append(r.Facts.Trees, tree)
	}
}

// AliveError says that a majority of the voters answers, or would be there with this node.
type AliveError struct {
	Names         []string // of the voters that answer
	Alive, Voters int      // with this node
}

func (e *AliveError) Error() string {
	return fmt.Sprintf("the majority is not lost: %s answer, with this node that is %d of %d voters. "+
		"Recovering here would throw away what they commit: let this node's daemon run instead. "+
		"(If those daemons are to be given up all the same, stop them first)",
		strings.Join(e.Names, ", "), e.Alive, e.Voters)
}

// Recovered describes the result of Do.
type Recovered struct {
	Cluster     string `json:"cluster"`
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Revision    uint64 `json:"revision"`
	OldLog      string `json:"old_log"` // where the log of the old life is kept
}

// Do makes this node the only voter of the cluster's next incarnation. All entries of its
// log count as committed. One rename decides. If Do is interrupted after it, the next start
// of the daemon completes the rest.
func (r *Recovery) Do() (Recovered, error) {
	if r.Now().Sub(r.asked) > maxAnswerAge {
		if err := r.ask(); err != nil {
			return Recovered{}, err
		}
	}
	if err := r.Facts.Needless(); err != nil {
		return Recovered{}, err
	}
	return r.begin(Succession{}, nil)
}

// begin writes the log of the next incarnation. If has is set, revisions whose content it does not find are taken back.
func (r *Recovery) begin(s Succession, has func(manifest.Digest) bool) (Recovered, error) {
	m, now := r.log.Machine, time.Now().UnixNano()
	next := cmp.Or(s.Takeover, max(r.file.CurrentIncarnation(), m.Incarnation(), s.Above).Next())
	start := &pb.IncarnationStart{
		Incarnation: uint64(next), Founder: string(r.file.Node), Deposed: s.Deposed, Index: r.log.Applied.Index, Hash: r.log.Applied.Hash,
	}
	if s.Takeover == 0 {
		start.Cause = pb.IncarnationStart_RECOVER
	}
	if err := m.Branch(start, nil, now); err != nil {
		return Recovered{}, err
	}
	if s.Token != nil {
		put := &pb.Command{Format: m.Format(), TimeNs: now, Do: &pb.Command_PutToken{PutToken: s.Token}}
		if err := machine.OutcomeErr(m.Apply(put)); err != nil {
			return Recovered{}, err
		}
	}
	if has != nil {
		m.TakeBackLost(func(tree string) manifest.Revision { return max(s.Complete, s.Applied[tree]) }, has, string(r.file.Node), now)
	}
	fresh := r.dir.NewRaft()
	if err := os.RemoveAll(fresh); err != nil { // of an interrupted attempt
		return Recovered{}, err
	}
	if err := r.log.Rebegin(fresh, r.file.Node); err != nil {
		return Recovered{}, err
	}
	if err := (vfs.Renamer{}).Exchange(fresh, r.dir.Raft()); err != nil {
		return Recovered{}, err
	}
	done := Recovered{
		Cluster: r.file.Cluster, Node: string(r.file.Node), Incarnation: next.Number(), Revision: r.Facts.Revision, OldLog: r.dir.OldRaft(next),
	}
	r.file.ContinueInto(next)
	return done, errors.Join(datadir.MoveAside(fresh, done.OldLog), r.dir.WriteNode(r.file))
}
