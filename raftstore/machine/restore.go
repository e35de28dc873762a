package machine

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/store/records"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// maxRecord bounds one record of a snapshot, in bytes. The largest is the commit
// of the largest changeset, with the entries that it replaced.
const maxRecord = 512 << 20

// ErrSnapshot means that a snapshot is incomplete, damaged or of another format.
var ErrSnapshot = errors.New("unusable snapshot")

// Restore replaces the state by that of a snapshot. If the snapshot is unusable
// (ErrSnapshot), the machine does not change.
func (m *Machine) Restore(in io.Reader) error {
	fresh := stateRestorer{state: newState(), authors: manifest.Authors{}}
	if own, isOwn := in.(OwnSnapshot); isOwn {
		fresh.own = &own
	}
	if err := fresh.read(in); err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state, m.ahead = fresh.state, 0
	return nil
}

// stateRestorer builds a state from a snapshot. It checks everything, because the snapshot may come
// from another node.
type stateRestorer struct {
	state
	tree    *tree // the tree of the nodes that follow
	authors manifest.Authors
	own     *OwnSnapshot // nil for any other
}

func (r *stateRestorer) read(from io.Reader) error {
	in := newSnapshotReader(from)
	in.SelfChecking = r.own != nil
	first, err := in.next()
	if err != nil {
		return err
	}
	if err := r.header(first.GetHeader()); err != nil {
		return err
	}
	add := func(rec *pb.SnapshotRecord) error {
		if r.own != nil && rec.GetCommit() != nil && r.hasOlderCommits() {
			return r.skipOlder(in)
		}
		return r.record(rec)
	}
	if err := in.each(add); err != nil {
		return err
	}
	if have := r.firstDecoded() + manifest.Revision(len(r.history)); have != r.revision+1 {
		return fmt.Errorf("history ends before revision %d, the snapshot's is %d", have, r.revision)
	}
	return nil
}

func (r *stateRestorer) header(h *pb.SnapshotHeader) error {
	switch f := h.GetFormat(); {
	case f == 0:
		return errors.New("of no format")
	case f > MaxFormat:
		return &NewerError{What: "a snapshot of the log", Format: f}
	}
	if also := h.GetAlsoTrusted(); also != nil {
		if fingerprint(also.GetCertPem()) == "" || h.GetCluster() == nil {
			return errors.New("a malformed CA")
		}
		r.also = also
	}
	if r.secrets = h.GetSecrets(); !validSecrets(r.secrets) {
		return errors.New("a malformed join secret")
	}
	if r.locks = h.GetLocks(); !validLocks(r.locks) {
		return errors.New("malformed locks")
	}
	if r.rules, r.ruleChanges = h.GetRules(), h.GetRuleChanges(); !validStoredRules(r.rules, r.ruleChanges) {
		return errors.New("malformed rules")
	}
	r.format = h.GetFormat()
	if h.GetHistoryBelow() == 0 || h.GetHistoryBelow()-1 > h.GetRevision() {
		return fmt.Errorf("history from %d up to revision %d", h.GetHistoryBelow(), h.GetRevision())
	}
	r.revision, r.below = manifest.Revision(h.GetRevision()), manifest.Revision(h.GetHistoryBelow())
	r.identity = h.GetCluster()
	r.targets.epochs = h.GetTargetEpochs()
	r.forgotten, r.starts = h.GetForgotten(), h.GetStarts()
	r.incarnation = max(cluster.Incarnation(h.GetIncarnation()), cluster.FirstIncarnation)
	r.voters = slices.Compact(slices.Sorted(slices.Values(h.GetVoters())))
	r.removed = lists.Set(h.GetRemoved())
	for _, t := range h.GetDecisionTimes() {
		r.noteTime(t.GetSubject(), t.GetTimeNs())
	}
	return nil
}

func (r *stateRestorer) record(rec *pb.SnapshotRecord) error {
	switch of := rec.GetOf().(type) {
	case *pb.SnapshotRecord_Tree:
		return r.addTree(of.Tree)
	case *pb.SnapshotRecord_Node:
		return r.addNode(of.Node)
	case *pb.SnapshotRecord_Commit:
		return r.addCommit(of.Commit)
	case *pb.SnapshotRecord_Member:
		return r.addMember(of.Member)
	case *pb.SnapshotRecord_Token:
		return r.addToken(of.Token)
	case *pb.SnapshotRecord_Session:
		return r.addSession(of.Session)
	case *pb.SnapshotRecord_Part:
		return r.addPart(of.Part)
	case *pb.SnapshotRecord_Sighting:
		return r.addSighting(of.Sighting)
	case *pb.SnapshotRecord_Mount:
		return r.addMount(of.Mount)
	case *pb.SnapshotRecord_Target:
		return r.addTarget(of.Target)
	case *pb.SnapshotRecord_Rollout:
		return r.addRollout(of.Rollout)
	}
	return errors.New("of a kind that is not known here")
}

func (r *stateRestorer) addTree(st *pb.SnapshotTree) error {
	t := st.GetTree()
	if _, ok := r.trees[t.GetName()]; ok || r.putTree(t).GetCode() != uint32(Done) {
		return fmt.Errorf("malformed tree %q", t.GetName())
	}
	r.tree = r.trees[t.GetName()]
	r.tree.places.epochs, r.tree.rolloutEpochs, r.tree.ended = st.GetEpochs(), st.GetRolloutEpochs(), st.GetEnded()
	r.tree.importer = st.GetImporter()
	return nil
}

// addNode relies on the order of the paths: a directory comes before its entries.
func (r *stateRestorer) addNode(n *pb.SnapshotNode) error {
	p, err := manifest.ParsePath(string(n.GetPath()))
	if err != nil {
		return err
	}
	node, err := proto.ToNode(n.GetNode())
	if err != nil {
		return fmt.Errorf("path %q: %w", p, err)
	}
	switch {
	case r.tree == nil || r.tree.info.GetName() != n.GetTree():
		return fmt.Errorf("path %q is of tree %q, which was not announced", p, n.GetTree())
	case node.Entry.Absent() || node.Entry.ValidateAt(p) != nil || node.Revision == 0 || node.Revision > r.revision || !utf8.ValidString(node.Author):
		return fmt.Errorf("path %q: malformed node", p)
	case p.Dir() != "" && !r.tree.nodes.Entry(p.Dir()).IsDir():
		return fmt.Errorf("path %q has no parent directory", p)
	}
	node.Author = r.authors.Shared(node.Author)
	r.tree.nodes.Put(p, &node)
	r.files.replace(n.GetTree(), p, nil, &node)
	return nil
}

func (r *stateRestorer) addCommit(c *pb.Commit) error {
	commit, err := proto.ToCommit(c)
	if err != nil {
		return err
	}
	if want := r.firstDecoded() + manifest.Revision(len(r.history)); commit.Revision != want || want > r.revision {
		return fmt.Errorf("revision %d where %d was due", commit.Revision, want)
	}
	for i := range commit.Changes {
		old := &commit.Changes[i].Old
		old.Author = r.authors.Shared(old.Author)
	}
	var nodes *manifest.Manifest
	if t := r.trees[commit.Tree]; t != nil {
		nodes = t.nodes
	}
	r.history = append(r.history, keep(commit, nodes))
	return nil
}

func (r *stateRestorer) addMember(m *pb.Member) error {
	if o := r.admissible(m); o != nil {
		return errors.New(o.GetMessage())
	}
	if !validWish(m.GetWish()) {
		return fmt.Errorf("member %q with the unknown role %q", m.GetId(), m.GetWish())
	}
	r.members[m.GetId()] = m
	return nil
}

func (r *stateRestorer) addToken(t *pb.SnapshotToken) error {
	put := t.GetToken()
	if !validToken(put) || r.tokens[put.GetId()] != nil || len(r.tokens) >= maxTokens {
		return fmt.Errorf("malformed token %q", put.GetId())
	}
	r.tokens[put.GetId()] = &token{put: put, usedBy: t.GetUsedBy()}
	return nil
}

func (r *stateRestorer) addSession(s *pb.SnapshotSession) error {
	if _, ok := r.members[s.GetNode()]; !ok || s.GetSeq() == 0 || r.remembered(s.GetNode(), s.GetSeq()) != nil {
		return fmt.Errorf("malformed session %s/%d", s.GetNode(), s.GetSeq())
	}
	r.remember(s.GetNode(), s.GetSeq(), cmp.Or(s.GetOutcome(), accepted()))
	return nil
}

func (r *stateRestorer) addPart(c *pb.Changeset) error {
	id := proto.ToID(c.GetId())
	if _, ok := r.members[id.Node]; !ok {
		return fmt.Errorf("part of %s, who is no member", id)
	}
	if whole, o := r.gather(id, c); whole != nil || o.GetCode() != uint32(Done) {
		return fmt.Errorf("malformed part of %s", id)
	}
	return nil
}

// snapshotReader reads a snapshot's records.
type snapshotReader struct{ *records.Reader }

func newSnapshotReader(in io.Reader) snapshotReader {
	return snapshotReader{records.NewReader(in, 1<<16, maxRecord)}
}

func (r snapshotReader) next() (*pb.SnapshotRecord, error) {
	rec := new(pb.SnapshotRecord)
	return rec, r.Next(rec)
}

// each calls fn for the remaining records, and checks the trailer.
func (r snapshotReader) each(fn func(*pb.SnapshotRecord) error) error {
	for {
		rec, err := r.next()
		if err != nil {
			return err
		}
		if t := rec.GetTrailer(); t != nil {
			return r.Check(t.GetRecords(), t.GetDigest())
		}
		if err := fn(rec); err != nil {
			return fmt.Errorf("record %d: %w", r.Count()-1, err)
		}
	}
}

// CheckSnapshot reads a snapshot to its end and reports whether it is whole. It
// looks at the digest alone, so it also checks a snapshot of a newer format.
func CheckSnapshot(from io.Reader) error {
	in := newSnapshotReader(from)
	err := in.each(func(*pb.SnapshotRecord) error { return nil })
	if err == nil && !in.AtEnd() {
		return errors.New("something follows its end")
	}
	return err
}
