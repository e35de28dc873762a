package api

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/pieces"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/export"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	// proposeTimeout bounds the wait for a majority where the caller sets no limit.
	proposeTimeout = 30 * time.Second
	// treeOpenTimeout is how long a proposal waits for its tree to open. After the start of
	// a daemon, the cluster first has to learn of a new tree.
	treeOpenTimeout = 5 * time.Second
	// maxAuthor bounds the name of the person who proposes a changeset, in bytes.
	maxAuthor = 200
	// maxPiece bounds one message of content.
	maxPiece = 1 << 20
	// firstReceiptDelay and maxReceiptDelay bound the delay between attempts to get receipts. A node that
	// died a moment ago still counts as alive, and its receipt is missing.
	firstReceiptDelay = 50 * time.Millisecond
	maxReceiptDelay   = 500 * time.Millisecond
)

// changesetLog commits changesets.
type changesetLog interface {
	Propose(ctx context.Context, c manifest.Changeset) (manifest.Result, error)
}

// ProposeChangeset commits changes of a person or a program. The changes reach all trees as
// any other revision does, also the tree on this node.
func (s *localService) ProposeChangeset(stream grpc.ClientStreamingServer[pb.ProposeChangesetRequest, pb.ProposeChangesetResponse]) error {
	p := proposal{of: s, stream: stream}
	if err := p.receive(stream.Context()); err != nil {
		return cluster.NotCommitted(withRerunAdvice(err))
	}
	if err := p.awaitStandIn(stream.Context()); err != nil {
		return err
	}

	ctx, cancel := p.withTimeout(stream.Context())
	defer cancel()
	res, err := p.commit(ctx)
	if err != nil {
		return err
	}
	return stream.SendAndClose(&pb.ProposeChangesetResponse{
		Result: proto.FromResult(res), Digests: p.digests(), Rollout: res.StepByStep, Undrained: res.Undrained,
	})
}

// proposal is one call of ProposeChangeset. One goroutine uses it.
type proposal struct {
	of      *localService
	stream  grpc.ClientStreamingServer[pb.ProposeChangesetRequest, pb.ProposeChangesetResponse]
	header  *pb.ProposalHeader
	tree    *trees.Tree
	rules   *manifest.RolloutRules // nil: all nodes take the changes at once
	changes []manifest.Change
	unsent  map[int]bool // of changes: their content has to come with the call
	size    int          // of the changes' messages, in bytes

	hasRoom   bool // this node has room for the files
	approved  bool // a person overrules health
	isInPlace bool // a deployment has written the changes into this node's tree
}

func errPiece() error { return invalid("a piece of content has at most %d bytes", maxPiece) }

// receive reads the whole proposal. Content goes directly into the blob store.
func (p *proposal) receive(ctx context.Context) error {
	p.unsent = map[int]bool{}
	err := pieces.Each(p.stream, nil, func(m *pb.ProposeChangesetRequest) error {
		switch of := m.GetOf().(type) {
		case *pb.ProposeChangesetRequest_Header:
			return p.takeHeader(of.Header)
		case *pb.ProposeChangesetRequest_Changes:
			return p.takeChanges(of.Changes)
		case *pb.ProposeChangesetRequest_Content:
			return p.takeContent(of.Content)
		}
		return invalid("a proposal has a message that this version does not understand")
	})
	if err != nil {
		return err
	}
	if len(p.changes) == 0 && !p.header.GetUnchecked() {
		return invalid("a proposal without changes")
	}
	for i := range p.unsent {
		return invalid("%s: it has neither content nor a digest", p.changes[i].Path)
	}
	if err := p.refuseUnpacked(); err != nil {
		return err
	}
	if err := p.refuseNewVersions(); err != nil {
		return err
	}
	if err := p.refuseOutranking(); err != nil {
		return err
	}
	return p.haveContent(ctx)
}

func (p *proposal) takeHeader(h *pb.ProposalHeader) error {
	if p.header != nil {
		return invalid("a proposal has one header")
	}
	ctx, cancel := context.WithTimeout(p.stream.Context(), treeOpenTimeout)
	defer cancel()
	t, err := p.of.cfg.Trees.Await(ctx, h.GetTree())
	if err != nil {
		return notFound("%v", err)
	}
	// The log checks these, too, but only after all content was read and sent.
	if err := machine.CheckMessage(h.GetMessage()); err != nil {
		return invalid("%v", err)
	}
	p.header, p.tree = h, t
	if err := p.awaitLog(p.stream.Context()); err != nil {
		return err
	}

	p.rules, err = p.rollout()
	return err
}

// withTimeout limits one wait for a majority.
func (p *proposal) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	within := cmp.Or(max(time.Duration(p.header.GetTimeoutNs()), 0), proposeTimeout)
	return p.of.cfg.Peers.Links().WithCommandTimeout(ctx, within)
}

// awaitLog waits until this node has read its log after its start. A tree opens before that, with an old committed
// state or none, and each guard of a proposal judges by that state.
func (p *proposal) awaitLog(ctx context.Context) error {
	log := p.of.cfg.Log
	if !p.of.cfg.LogRead() {
		ctx, cancel := p.withTimeout(ctx)
		defer cancel()
		if err := log.Barrier(ctx); err != nil {
			return p.of.explain(err)
		}
	}

	if _, isKnown := log.View(p.tree.Config.Name); !isKnown {
		return export.UnknownTree(p.tree.Config.Name, log.Trees())
	}
	return nil
}

// takeChanges reads further changes and checks them against the settings of this node's
// tree.
func (p *proposal) takeChanges(m *pb.ProposalChanges) error {
	if p.header == nil {
		return invalid("a proposal begins with its header")
	}
	for _, c := range m.GetChanges() {
		path, err := manifest.ParsePath(string(c.GetPath()))
		if err != nil {
			return invalid("%v", err)
		}
		// Parts of a changeset wait in the memory of every node.
		if p.size += len(path) + len(c.GetNew().GetTarget()); p.size > machine.MaxBuffered {
			return invalid("the paths of a changeset take at most %d MB: split it", machine.MaxBuffered>>20)
		}
		entry, err := p.entry(path, c.GetNew())
		if err != nil {
			return err
		}
		if entry, err = p.tree.Syncer.Worktree().FitOverUnpacked(path, entry); err != nil {
			return invalid("%v", err)
		}
		p.changes = append(p.changes, manifest.Change{Path: path, Expect: manifest.Revision(c.GetExpect()), New: entry})
	}
	return nil
}

// entry returns the entry that a message asks for.
func (p *proposal) entry(path manifest.Path, m *pb.Entry) (manifest.Entry, error) {
	if m == nil {
		return manifest.Entry{}, nil
	}
	if m.GetKind() == 0 || m.GetKind() > uint32(manifest.Symlink) {
		return manifest.Entry{}, invalid("%s: unknown kind %d", path, m.GetKind())
	}
	e := manifest.Entry{
		Kind: manifest.Kind(m.GetKind()), Mode: m.GetMode(), Size: m.GetSize(), MTime: m.GetMtimeNs(), Target: string(m.GetTarget()),
	}
	e = e.WithAccounts(manifest.Account(m.GetOwner()), manifest.Account(m.GetGroup()))
	e.ACLMask, e.Touches = uint8(m.GetAclMask()), uint16(m.GetTouches())
	e.MTime = cmp.Or(e.MTime, time.Now().UnixNano())
	if !e.HasContent() {
		return e, nil
	}
	if len(m.GetDigest()) == 0 { // known once the content has come
		p.unsent[len(p.changes)] = true
		e.Digest = manifest.DigestOf(nil)
	} else {
		d, err := manifest.DigestFromBytes(m.GetDigest())
		if err != nil {
			return manifest.Entry{}, invalid("%s: %v", path, err)
		}
		e.Digest = d
	}
	return e, nil
}

// takeContent reads the content of one file, from its first piece to its last.
func (p *proposal) takeContent(first *pb.ProposalContent) error {
	i := int(first.GetChange())
	switch {
	case i >= len(p.changes) || !p.changes[i].New.HasContent():
		return invalid("content for change %d, which is not a new file", i)
	case len(first.GetData()) > maxPiece:
		return errPiece()
	}
	if !p.hasRoom {
		if err := p.awaitRoom(p.stream.Context()); err != nil {
			return err
		}
		p.hasRoom = true
	}

	e := &p.changes[i].New
	r := p.content(first)
	ref, err := p.of.cfg.Blobs.Put(r)
	if err == nil {
		if _, end := r.Read(nil); !errors.Is(end, io.EOF) {
			err = errors.New("content was left over")
		}
	}
	if err != nil {
		return fmt.Errorf("store the content of %s: %w", p.changes[i].Path, err)
	}
	if !p.unsent[i] && ref != e.Blob() {
		return invalid("%s: its content is %s of %d bytes, announced was %s of %d", p.changes[i].Path,
			ref.Digest.Short(), ref.Size, e.Digest.Short(), e.Size)
	}
	delete(p.unsent, i)
	e.Digest, e.Size = ref.Digest, ref.Size
	return nil
}

// content reads the pieces of one file from the stream, beginning with first.
func (p *proposal) content(first *pb.ProposalContent) io.Reader {
	last, change := first, first.GetChange()
	rest := pieces.NewReader(func() ([]byte, error) {
		if last.GetEnd() {
			return nil, io.EOF
		}
		m, err := p.stream.Recv()
		switch last = m.GetContent(); {
		case errors.Is(err, io.EOF):
			return nil, invalid("the content of change %d has no end", change)
		case err != nil:
			return nil, err
		case last == nil || last.GetChange() != change:
			return nil, invalid("the content of change %d was not ended before something else began", change)
		case len(last.GetData()) > maxPiece:
			return nil, errPiece()
		}
		return last.GetData(), nil
	})
	return io.MultiReader(bytes.NewReader(first.GetData()), rest)
}

// haveContent fetches content that the proposal names only by its digest.
func (p *proposal) haveContent(ctx context.Context) error {
	var missing []manifest.BlobRef
	for _, ref := range p.refs() {
		size, ok := p.of.cfg.Blobs.Size(ref.Digest)
		switch {
		case !ok:
			missing = append(missing, ref)
		case size != ref.Size:
			return invalid("content %s has %d bytes, not %d", ref.Digest.Short(), size, ref.Size)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	if err := p.of.cfg.Carrier.Fetch(ctx, missing, p.replaced(), func(manifest.Digest, error) {}); err != nil {
		return fmt.Errorf("content that the proposal names is not here, and could not be fetched: %w", err)
	}
	return nil
}

// replaced returns the committed content that the changes replace.
func (p *proposal) replaced() manifest.Bases {
	view, _ := p.of.cfg.Log.View(p.header.GetTree())
	return view.Replaced(p.changes)
}

// refs lists the contents that the changes need, each once.
func (p *proposal) refs() []manifest.BlobRef {
	var refs []manifest.BlobRef
	seen := map[manifest.Digest]bool{}
	for _, c := range p.changes {
		if c.New.HasContent() && !seen[c.New.Digest] {
			seen[c.New.Digest] = true
			p.of.cfg.Blobs.Touch(c.New.Digest)
			refs = append(refs, c.New.Blob())
		}
	}
	return refs
}

func (p *proposal) digests() [][]byte {
	out := make([][]byte, len(p.changes))
	for i, c := range p.changes {
		if c.New.HasContent() {
			out[i] = c.New.Digest[:]
		}
	}
	return out
}

// commit stores the content on a majority and proposes the changes. If the voters have
// changed meanwhile, the log refuses the receipts, and commit asks for new ones. Each
// attempt is a new proposal, and follows only after the log refused the one before.
func (p *proposal) commit(ctx context.Context) (manifest.Result, error) {
	origin := manifest.Origin{Kind: manifest.FromAPI, ID: cluster.PlainText(p.header.GetAuthor(), maxAuthor)}
	set := manifest.Changeset{
		Tree: p.header.GetTree(), Mode: manifest.PerPath, Origin: origin,
		Time: time.Now().UnixNano(), Message: p.header.GetMessage(), Changes: p.changes, Rollout: p.rules, Unchecked: p.header.GetUnchecked(),
		Approved: p.approved, Replaces: p.header.GetReplaces(),
	}
	if view, ok := p.of.cfg.Log.View(set.Tree); ok {
		set.Changes = p.tree.Ignore.KeepDirs(view.Manifest, p.changes)
	}
	if p.header.GetAtomic() {
		set.Mode = manifest.Atomic
	}
	refs := p.refs()
	committed, err := p.admit(ctx, &set)
	if err != nil {
		return manifest.Result{}, cluster.NotCommitted(err)
	}
	undrained := p.planHandover(&set)
	if len(refs) > 0 {
		set.Content = p.of.cfg.Carrier.Inline.Pack(p.changes)
	}
	for {
		if len(refs) > 0 && set.Content == nil {
			receipts, err := p.spread(ctx, refs)
			if err != nil {
				return manifest.Result{}, cluster.NotCommitted(err)
			}
			set.Receipts = receipts
		}
		res, err := p.of.cfg.Proposals.Propose(ctx, set)
		committed(res.Revision)
		view, _ := p.of.cfg.Log.View(set.Tree)
		res.StepByStep = set.Rollout != nil || view.Rollout != nil
		res.Undrained = undrained
		if !isCode(err, machine.CodeReceipts) || await.For(ctx, firstReceiptDelay) != nil {
			return res, err
		}
	}
}

// admit checks a changeset, and decides whether it gets a trial. If an open trial is set aside for it, it is checked again.
func (p *proposal) admit(ctx context.Context, set *manifest.Changeset) (committed func(manifest.Revision), err error) {
	if err := p.permit(ctx); err != nil {
		return nil, err
	}

	declare := p.tree.Proposer.Declare
	if p.header.GetRollout() != nil {
		declare = p.tree.Proposer.DeclareChosen
	}

	before, _ := p.of.cfg.Log.View(set.Tree)
	committed, err = declare(ctx, set)
	if err != nil {
		return nil, err
	}

	if after, _ := p.of.cfg.Log.View(set.Tree); before.Rollout != nil && after.Rollout == nil {
		return committed, p.permit(ctx)
	}
	return committed, nil
}

// permit runs the check hook, unless the command skips it.
func (p *proposal) permit(ctx context.Context) error {
	if p.header.GetUnchecked() {
		return nil
	}
	err := p.tree.Follow(ctx, func(ctx context.Context, t *trees.Tree) error { return t.Release.Permit(ctx, p.changes) })
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w (if the check is wrong, `publish`, `rollback` and `revert` skip it with --no-check)", err)
	}
	return err
}

// spread replicates the blobs to a majority and returns the receipts. It retries until ctx ends.
func (p *proposal) spread(ctx context.Context, refs []manifest.BlobRef) ([]manifest.Receipt, error) {
	bases := p.replaced()
	retry := backoff.Backoff{First: firstReceiptDelay, Max: maxReceiptDelay}
	for {
		receipts, err := p.of.cfg.Carrier.Spread(ctx, refs, bases)
		if err == nil {
			return receipts, nil
		}
		if await.For(ctx, retry.Next()) != nil {
			if !p.of.cfg.Log.Quorum() {
				err = fmt.Errorf("%w (%w)", cluster.ErrNoQuorum, err)
			}
			return nil, fmt.Errorf("the content was not replicated to a majority in time: %w", err)
		}
	}
}
