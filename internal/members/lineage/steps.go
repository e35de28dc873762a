package lineage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/members/halt"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/transport/pair"
)

// take begins a step. lasting is set if the same one has been due for the time of a survey.
func (g *Guard) take(ctx context.Context, s step, f facts, lasting bool) error {
	n, m := &g.node, s.because
	switch {
	case s.action == follow:
		n.Log.Silence()
		if err := g.recordYield(m); err != nil {
			return err
		}
		return &halt.YieldError{To: m.theirs.Incarnation, Addr: cmp.Or(m.theirs.Address, string(m.theirs.Node))}
	case s.action == rebuild:
		n.Log.Silence()
		return &restoredError{meeting: *m}
	case s.action == dispute && lasting:
		n.Life.Doubt(m.theirs.Node, &conflictError{*m})
		n.Outsiders.Met(m.theirs.Node, m.theirs.Address, m.theirs.Incarnation)
	case s.action == takeOver && lasting:
		next := f.succession()
		next.Takeover = f.self.takeoverAbove(next.Above)
		next.Applied = map[string]manifest.Revision{}
		for _, t := range n.State(ctx).GetTrees() {
			if t.GetApplied() > 0 {
				next.Applied[t.GetName()] = manifest.Revision(t.GetApplied())
			}
		}
		var names []string
		for _, id := range s.gone {
			next.Deposed, names = append(next.Deposed, string(id)), append(names, n.Members.NameOf(id))
		}
		return &recoveryError{why: "the voter " + strings.Join(names, ", ") + " was replaced or restored from an older state", next: next}
	}
	return nil
}

// recordYield saves that the next start gives the log up for the winner's incarnation.
func (g *Guard) recordYield(m *meeting) error {
	if m.isOperatorsChoice() {
		return g.node.Record.Yield(m.theirs.Incarnation)
	}
	return g.node.Record.Follow(m.theirs.Incarnation)
}

// succession collects what the next incarnation needs from the other nodes.
func (f facts) succession() offline.Succession {
	next := offline.Succession{Above: max(f.self.Incarnation, f.self.Left), Token: f.self.Replaced.Token, Complete: f.self.Complete}
	for _, m := range f.meetings {
		if m.ranking != foreign {
			next.Above = max(next.Above, m.theirs.Incarnation)
		}
		if m.ranking == agreed && !m.ours.LacksLast {
			next.Token = cmp.Or(next.Token, m.theirs.Replaced.Token)
		}
		if (m.ranking == agreed || m.ranking == wins) && !m.ours.LacksFiles { // a node that yields keeps its content
			next.Complete = max(next.Complete, m.theirs.Complete)
		}
	}
	return next
}

// MayJoinAt returns why this node must not give its log up and join the node at an address, or nil.
func (g *Guard) MayJoinAt(ctx context.Context, address string) error {
	g.call(ctx, address)
	for _, c := range g.recent() {
		there := c.dialed == address || strings.HasPrefix(address, c.dialed+":") // a caller of an earlier release has no port
		switch {
		case c.ours.Disowns && there: // it may know the secret, and must not take members with it
			return fmt.Errorf("the node at %s was removed, and runs as another cluster", address)
		case c.ranking == undecided, c.ranking == wins && c.theirs.Incarnation > c.ours.Incarnation:
			return &conflictError{c.meeting}
		}
	}
	return nil
}

// Stops reports whether a node has stopped so that Complete can change its log.
func Stops(err error) bool {
	return errors.As(err, new(*restoredError)) || errors.As(err, new(*recoveryError))
}

// Complete carries out the step for which a node has stopped. After a failure the node runs as before, and decides again.
func Complete(cfg config.Config, stopped error, logger *slog.Logger) {
	if restored := (*restoredError)(nil); errors.As(stopped, &restored) {
		if err := restored.prepare(datadir.Dir(cfg.DataDir)); err != nil {
			logger.Warn("cannot continue with the intact history yet", "err", err)
		}
	}
	var due *recoveryError
	if !errors.As(stopped, &due) {
		return
	}
	done, err := due.next.Begin(cfg)
	if err != nil {
		logger.Error("cannot recover the cluster", "err", err)
		return
	}
	logger.Warn("the cluster continues from this node, without any revisions that only the lost voters had",
		"incarnation", done.Incarnation, "revision", done.Revision, "old_log", done.OldLog)
}

// recoveryError stops a node that becomes the only voter of the next incarnation.
type recoveryError struct {
	why  string
	next offline.Succession
}

func (e *recoveryError) Error() string { return "this node recovers the cluster, because " + e.why }

// restoredError stops a node whose log went back. It keeps the log if the meeting has agreed.
type restoredError struct{ meeting }

func (e *restoredError) Unwrap() error { return pair.ErrSuperseded }

func (e *restoredError) Error() string {
	return fmt.Sprintf("this node's data directory was restored from an older state (says %s)", e.theirs.Node)
}

// prepare changes the data directory, so that the members accept the node again. It raises the counters last,
// so that they refuse it again after a crash in between.
func (e *restoredError) prepare(d datadir.Dir) (err error) {
	lock, err := d.LockWhenFree()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	f, err := d.ReadNode()
	if err != nil {
		return err
	}
	run, floor, abandon := e.theirs.Run, e.theirs.Last, ""
	if e.ranking == loses { // a log in which it is the only voter would raise its term, and disturb the leader
		abandon = e.Error()
	} else if e.ours.onlyVoter() == e.ours.Node {
		floor = raftstore.Mark{} // it has lost no entry, and no other node can lead
	}
	if err := raftstore.MarkRestored(d.Raft(), run.Term, floor, abandon); err != nil {
		return err
	}
	f.Starts, f.AbandonedLast = max(f.Starts, run.Start), max(f.AbandonedLast, run.Index)
	return d.WriteNode(f)
}
