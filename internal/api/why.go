package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/remedy"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/internal/report/why"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// whyTimeout is how long one node may take to say what it knows about a path.
const whyTimeout = 5 * time.Second

// Explainer explains the state of a path on this node.
type Explainer struct {
	Self   cluster.NodeID
	Name   string // of this node
	Peers  *peers.Heartbeats
	Trees  *trees.Set
	Blobs  interface{ Has(manifest.Digest) bool }
	Ignore map[string]*manifest.Ignore // for trees that do not have their own
	Log    interface {
		Members() []cluster.Member
	}
	// Diverged returns an error while this node's state is not the cluster's. It may be nil.
	Diverged func() error
	Idle     bool // see LocalConfig
}

// diverged calls a Diverged function that may be nil.
func diverged(check func() error) error {
	if check == nil {
		return nil
	}
	return check()
}

// explain answers for one tree of this node.
func (e *Explainer) explain(ctx context.Context, tree string, p manifest.Path) why.Answer {
	if err := diverged(e.Diverged); err != nil {
		return why.Answer{Node: e.Name, Error: err.Error()}
	}
	t, ok := trees.Find(e.Trees.All(), tree)
	if !ok {
		return why.Answer{Node: e.Name, Error: "the node does not have this tree"}
	}
	var known loop.Explanation
	var seen loop.Observation
	var large bool
	err := t.Follow(ctx, func(ctx context.Context, opening *trees.Tree) (err error) {
		explain := opening.Syncer.Explain
		if e.Idle {
			explain = opening.Syncer.IdleExplain
		}
		known, seen, large, err = explain(ctx, p)
		return err
	})
	t = t.Current()
	if err != nil {
		return why.Answer{Node: e.Name, Error: "the tree does not answer: " + err.Error()}
	}
	f := why.Facts{Path: p, Loop: known, Seen: seen, Large: large, Refused: t.Release.Lacks(p), NoDaemon: e.Idle}
	f.Waits = t.Release.Waits().At(planner.Place).Cause == planner.ByRollout
	w := t.Release.Waits().At(planner.Propose)
	if known.Working && known.Why == "" && w.Lasts() && (!w.Stuck || w.Cause == planner.ByWriter) {
		f.Loop.Unsent, f.Loop.Why = true, w.String()
	}
	f.Rule, f.Matched = cmp.Or(t.Ignore, e.Ignore[tree]).Rule(p, seen.Entry.IsDir() || known.Committed.Entry.IsDir())
	if all, err := t.Syncer.Worktree().Conflicts(); err == nil {
		f.Conflicts = slices.DeleteFunc(slices.Clone(all), func(c worktree.Conflict) bool { return c.Path != p })
	}
	if c := known.Committed; c.Entry.HasContent() && !e.Blobs.Has(c.Entry.Digest) {
		f.Missing = true
		for _, m := range e.Log.Members() {
			h, alive := e.Peers.Last(m.ID)
			if m.ID != e.Self && alive && (string(m.ID) == c.Author || h.State.GetContent() >= uint64(c.Revision)) {
				f.Holders = append(f.Holders, m.Name)
			}
		}
	}
	a := why.Explain(f)
	a.Node = e.Name
	if f.Rule == "" && t.Release.Status().Artifacts != nil {
		content := seen.Entry.Digest
		if large { // it was not read
			content = known.Committed.Entry.Digest
		}
		addArtifact(&a, t.Release.Artifacts().Of(p, content), seen.Entry.IsLeaf())
	}
	return a
}

// addArtifact adds what the gateway has said about a file, or about its deletion.
func addArtifact(a *why.Answer, it artifact.Item, exists bool) {
	if !exists && it.Revision == 0 && !it.IsOfSave() {
		return
	}
	a.Gateway = string(it.State)
	switch it.State {
	case artifact.Refused, artifact.Stuck, artifact.Lost, artifact.Failed, artifact.Undone, artifact.Abandoned, artifact.Cached:
		a.Reasons = append(a.Reasons, why.Reason{Kind: "rejected", Text: it.String()})
	case artifact.Pending, artifact.NeedsRestart:
		a.Reasons = append(a.Reasons, why.Reason{Kind: "waiting", Text: it.String()})
	}
}

// Why answers another member.
func (s *clusterService) Why(ctx context.Context, req *pb.WhyRequest) (*pb.WhyResponse, error) {
	p, err := manifest.ParsePath(string(req.GetPath()))
	if err != nil {
		return nil, invalid("%v", err)
	}
	b, err := json.Marshal(s.cfg.Explain.explain(ctx, req.GetTree(), p))
	return &pb.WhyResponse{Json: b}, err
}

// Why asks all nodes about a path. Another member gets only the answer of this node.
func (s *localService) Why(ctx context.Context, req *pb.WhyRequest) (*pb.WhyResponse, error) {
	tree, p, err := s.pathIn(ctx, req.GetTree(), string(req.GetPath()))
	if err != nil {
		return nil, err
	}
	if p == "" {
		return nil, invalid("name a path in the tree; `gatesync status` shows the state of tree %s", tree)
	}
	view, ok := s.cfg.Log.View(tree)
	if !ok {
		return nil, notFound("the cluster has no tree %q: `gatesync status` lists them", tree)
	}
	committed, _ := view.Manifest.Get(p)
	members := s.cfg.Log.Members()
	author, _ := cluster.Find(members, cluster.NodeID(committed.Author))
	report := why.NewReport(tree, p, committed, cmp.Or(author.Name, committed.Author))
	onlySelf := s.askedByMember(ctx)
	members = slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return m.Witness || onlySelf && m.ID != s.cfg.Self })
	report.Nodes = append(report.Nodes, s.askWhy(ctx, members, tree, p)...)
	b, err := json.Marshal(report)
	return &pb.WhyResponse{Json: b}, err
}

// askWhy returns what members know about a path.
func (s *localService) askWhy(ctx context.Context, members []cluster.Member, tree string, p manifest.Path) (answers []why.Answer) {
	for _, r := range askMembers(ctx, s, members, s.whyQuestion(tree, p)) {
		a := r.value
		switch {
		case r.outcome == memberAnswered:
		case r.outcome == memberOffline:
			a = why.Answer{Error: "the node does not answer"}
		case r.outcome == memberTooOld:
			h, _ := s.cfg.Peers.Last(r.member.ID)
			a = why.Answer{Error: fmt.Sprintf("the node cannot answer, because its version (%s) is older: upgrade it", h.State.GetVersion())}
		case s.cfg.Peers.IsIndirect(r.member.ID):
			a = why.Answer{Error: "the node cannot be reached from here: run " + remedy.At(remedy.Mentioned, "gatesync why").String()}
		default:
			a = why.Answer{Error: "the request to the node failed: " + r.err.Error()}
		}
		if r.member.ID != s.cfg.Self {
			a.Node = r.member.Name
			a = a.Plain()
		}
		answers = append(answers, a)
	}
	return answers
}

func (s *localService) whyQuestion(tree string, p manifest.Path) question[why.Answer] {
	req := &pb.WhyRequest{Tree: tree, Path: []byte(p)}
	return question[why.Answer]{
		timeout: whyTimeout,
		self:    func(ctx context.Context) (why.Answer, error) { return s.cfg.Explain.explain(ctx, tree, p), nil },
		routed: func(ctx context.Context, member pb.LocalClient) (why.Answer, error) {
			report, err := client.Decode[why.Report](member.Why(ctx, req))
			return onlyAnswer(report.Nodes, err)
		},
		direct: func(ctx context.Context, conn grpc.ClientConnInterface) (why.Answer, error) {
			return client.Decode[why.Answer](pb.NewClusterClient(conn).Why(ctx, req))
		},
	}
}

// pathIn finds the tree that a path is in. An absolute path belongs to the tree of this
// node whose directory it is in. Any other path is relative to the tree's directory. The
// path is "" for the directory itself.
func (s *localService) pathIn(ctx context.Context, tree, path string) (string, manifest.Path, error) {
	path = filepath.Clean(path)
	if filepath.IsAbs(path) {
		open, missing := s.cfg.Trees.Ready(ctx, nil)
		for _, t := range open {
			rel, inside := t.Relative(path)
			if !inside || tree != "" && tree != t.Config.Name {
				continue
			}
			p, err := parseTyped(rel)
			return t.Config.Name, p, err
		}
		if missing != nil {
			return "", "", refused("%v", missing)
		}
		return "", "", invalid("%s is in no tree of this node: `gatesync status` lists their directories; "+
			"or name the path in the tree, with --tree", cluster.PlainText(path, 4096))
	}
	p, err := parseTyped(path)
	if err != nil {
		return "", "", err
	}
	if tree != "" {
		return tree, p, nil
	}
	var all, having []string
	for _, t := range s.cfg.Log.Trees() {
		all = append(all, t.Name)
		if view, ok := s.cfg.Log.View(t.Name); ok && !view.Manifest.Entry(p).Absent() {
			having = append(having, t.Name)
		}
	}
	own := s.cfg.Trees.Wanted()
	switch {
	case len(all) == 1:
		return all[0], p, nil
	case len(having) == 1:
		return having[0], p, nil
	case len(all) == 0:
		return "", "", errors.New("this node does not know yet which trees there are: try again in a moment")
	case len(own) == 1 && (len(having) == 0 || slices.Contains(having, own[0].Name)):
		return own[0].Name, p, nil
	}
	return "", "", invalid("choose a tree with --tree: %s", strings.Join(all, ", "))
}

// parseTyped reads a relative path that a person typed. "." is the tree's directory.
func parseTyped(rel string) (manifest.Path, error) {
	if rel == "." {
		return "", nil
	}
	p, err := manifest.ParsePath(rel)
	if err != nil {
		return "", invalid("%v", err)
	}
	return p, nil
}
