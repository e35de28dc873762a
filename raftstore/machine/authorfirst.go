package machine

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// authorFirstFormat is the format from which a rollout can have RolloutRules.AuthorFirst. In older formats
// such a rollout has one canary and one further step.
const authorFirstFormat feature = UntrackFormat

// wasEmpty reports whether a tree had no entry before the newest commit.
func (s *state) wasEmpty(t *tree) bool {
	changes := s.history[len(s.history)-1].changes
	return t.nodes.Len() == len(changes) && !slices.ContainsFunc(changes, func(ch keptChange) bool { return ch.old != nil })
}

// releaseLimit returns the revision up to which a release goes. Only the gateway that goes first can get less than the newest.
func (s *state) releaseLimit(r manifest.Rollout, asked manifest.Revision) manifest.Revision {
	if r.Rules.AuthorFirst && (len(r.Nodes) == 0 || s.has(RetriesFormat)) && asked > r.Base {
		return min(asked, r.Newest)
	}
	return r.Newest
}

// pass releases the revisions up to one to all nodes. Later ones stay in the rollout.
func (s *state) pass(t *tree, upTo manifest.Revision) *pb.Outcome {
	r := *t.rollout
	switch {
	case !r.Rules.AuthorFirst || r.State == manifest.RolloutReturning || upTo <= r.Base:
		return refuse(CodeRollout, "the rollout of tree %q has gone on", t.info.GetName())
	case upTo >= r.Newest:
		t.rollout = nil
	default:
		r.Base = upTo
		r.Nodes = slices.DeleteFunc(slices.Clone(r.Nodes), func(n manifest.ReleasedNode) bool { return n.UpTo <= upTo })
		t.setRollout(r, nil, 0)
		s.nextSlot(t)
	}
	return accepted()
}

// nextSlot releases the next edits of a rollout to their author, if no gateway tries anything.
func (s *state) nextSlot(t *tree) {
	r := t.rollout
	if r == nil || len(r.Nodes) > 0 || r.State != manifest.RolloutRunning || !s.has(RetriesFormat) {
		return
	}
	history, _ := s.since(r.Base)
	ofTree := lists.Filter(history, func(c keptCommit) bool { return c.about.Tree == t.info.GetName() })
	waiting := lists.Map(ofTree, func(c keptCommit) manifest.Commit { return c.about })
	if slot := takeback.NextSlot(waiting); s.members[slot.Node] != nil {
		t.setRollout(*r, []string{slot.Node}, slot.UpTo)
	}
}

// recall takes back revisions that all nodes may have. If some changes are tried again, the other nodes keep their files meanwhile.
func (s *state) recall(t *tree, c *pb.SteerRollout, now int64) *pb.Outcome {
	r := manifest.Rollout{Base: manifest.Revision(c.GetUpTo()), Rules: manifest.RolloutRules{Canary: 1, AuthorFirst: true}}
	history, whole := s.since(r.Base)
	for _, kept := range history {
		if kept.about.Tree == t.info.GetName() {
			r.Newest = kept.about.Revision
		}
	}
	if t.rollout != nil || !whole || r.Newest == 0 || uint64(r.Newest) != c.GetEpoch() {
		return refuse(CodeRollout, "tree %q has changed", t.info.GetName())
	}
	for _, id := range slices.Sorted(maps.Keys(s.members)) {
		r.Nodes = append(r.Nodes, manifest.ReleasedNode{Node: id, UpTo: s.revision})
	}
	t.rollout = &r
	outcome := s.revert(t, c, now)
	if t.rollout == &r { // it was refused
		t.rollout = nil
	} else if t.rollout != nil && len(t.rollout.Nodes) > 0 {
		t.rollout.Staying = slices.DeleteFunc(r.Nodes, func(n manifest.ReleasedNode) bool { return t.rollout.UpTo(n.Node) > t.rollout.Base })
	}
	return outcome
}

// maxTakeBackSearch is how many of the newest revisions TakenBack searches.
const maxTakeBackSearch = 1000

// TakenBack returns the last commit with which a rollout took a change of a tree back, with the changes that were not tried
// again, and the number of later changesets of the tree. Its revision is 0 if there was none lately.
func (m *Machine) TakenBack(tree string) (last manifest.Commit, later int) {
	m.mu.Lock()
	history := m.history
	m.mu.Unlock()
	retried := map[manifest.Path]manifest.Revision{} // the take-back that the next retry of a path undoes
	for _, c := range slices.Backward(history[max(0, len(history)-maxTakeBackSearch):]) {
		switch {
		case c.about.Tree != tree:
		case c.about.TakesBack != 0:
			c.changes = slices.DeleteFunc(slices.Clone(c.changes), func(ch keptChange) bool { return retried[ch.path] == c.about.Revision })
			if len(c.changes) > 0 {
				return c.commit(), later
			}
		case takeback.Repeats(c.about) != 0:
			for _, ch := range c.changes {
				retried[ch.path] = takeback.Repeats(c.about)
			}
		default:
			later++
		}
	}
	return manifest.Commit{}, later
}
