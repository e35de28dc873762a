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
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/remote"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/peers"
	"github.com/gatesync/gatesync/node/trees"
	"github.com/gatesync/gatesync/node/why"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

// whyTimeout is how long one node may take to say what it knows about a path.
const whyTimeout = 5 * time.Second

// A member that has just restarted is heard before this node has connected to it again. Until then,
// for about a second, calls fail with the error of the last attempt. So they are repeated.
const (
	reconnectTimeout  = 2 * time.Second
	reconnectInterval = 50 * time.Millisecond
)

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
	explain := t.Syncer.Explain
	if e.Idle {
		explain = t.Syncer.IdleExplain
	}
	known, seen, large, err := explain(ctx, p)
	if err != nil {
		return why.Answer{Node: e.Name, Error: "the tree does not answer: " + err.Error()}
	}
	f := why.Facts{Path: p, Loop: known, Seen: seen, Large: large, Refused: t.Release.Lacks(p), NoDaemon: e.Idle}
	f.Rule, f.Matched = cmp.Or(t.Ignore, e.Ignore[tree]).Rule(p, seen.Entry.IsDir() || known.Committed.Entry.IsDir())
	if all, err := t.Syncer.Worktree().Conflicts(); err == nil {
		for _, c := range all {
			if c.Path == p {
				f.Conflicts = append(f.Conflicts, c)
			}
		}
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
	return a
}

// Why answers another member.
func (s *clusterService) Why(ctx context.Context, req *pb.WhyRequest) (*pb.WhyResponse, error) {
	if _, err := s.caller(ctx); err != nil {
		return nil, err
	}
	p, err := manifest.ParsePath(string(req.GetPath()))
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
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
		return nil, status.Errorf(codes.InvalidArgument, "name a path in the tree; `gatesync status` shows the state of tree %s", tree)
	}
	view, ok := s.cfg.Log.View(tree)
	if !ok {
		return nil, status.Errorf(codes.NotFound, "the cluster has no tree %q: `gatesync status` lists them", tree)
	}
	committed, _ := view.Manifest.Get(p)
	members := s.cfg.Log.Members()
	author := committed.Author
	for _, m := range members {
		if string(m.ID) == committed.Author {
			author = m.Name
		}
	}
	report := why.NewReport(tree, p, committed, author)
	if from := remote.ActorOf(ctx).Node; from != "" && from != s.cfg.Name { // that member asks the others itself
		members = slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return m.ID != s.cfg.Self })
	}
	answers := make([]why.Answer, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() { answers[i] = s.askWhy(ctx, m, tree, p) })
	}
	wg.Wait()
	for i, m := range members {
		if !m.Witness {
			report.Nodes = append(report.Nodes, answers[i])
		}
	}
	slices.SortFunc(report.Nodes, func(a, b why.Answer) int { return strings.Compare(a.Node, b.Node) })
	b, err := json.Marshal(report)
	return &pb.WhyResponse{Json: b}, err
}

// askWhy asks one member, which may be this node.
func (s *localService) askWhy(ctx context.Context, m cluster.Member, tree string, p manifest.Path) why.Answer {
	ctx, cancel := context.WithTimeout(ctx, whyTimeout)
	defer cancel()
	if m.Witness {
		return why.Answer{}
	}
	if m.ID == s.cfg.Self {
		return s.cfg.Explain.explain(ctx, tree, p)
	}
	if !s.cfg.Peers.Alive(m.ID) {
		return why.Answer{Node: m.Name, Error: "the node does not answer"}
	}
	indirect := s.cfg.Peers.IsObserver(m.ID) || s.cfg.Peers.Observes() // there may be no route between the two
	if indirect {
		if a, ok := s.askWhyRouted(ctx, m, tree, p); ok {
			return a
		}
	}
	conn, err := s.cfg.Dial.Dial(ctx, m.ID)
	var res *pb.WhyResponse
	for end := time.Now().Add(reconnectTimeout); conn != nil; {
		res, err = pb.NewClusterClient(conn).Why(ctx, &pb.WhyRequest{Tree: tree, Path: []byte(p)})
		if indirect || status.Code(err) != codes.Unavailable || time.Now().After(end) || wait.For(ctx, reconnectInterval) != nil {
			break
		}
	}
	a := why.Answer{}
	if err == nil {
		err = json.Unmarshal(res.GetJson(), &a)
	}
	switch {
	case status.Code(err) == codes.Unimplemented:
		h, _ := s.cfg.Peers.Last(m.ID)
		a = why.Answer{Error: fmt.Sprintf("the node cannot answer, because its version (%s) is older: upgrade it", h.State.GetVersion())}
	case err != nil && indirect:
		a = why.Answer{Error: "the node cannot be reached from here: run `gatesync why` there"}
	case err != nil:
		a = why.Answer{Error: "the request to the node failed: " + err.Error()}
	}
	a.Node = m.Name
	return a.Plain()
}

// askWhyRouted asks a member over the connections of the observers, and reports whether it has answered.
func (s *localService) askWhyRouted(ctx context.Context, m cluster.Member, tree string, p manifest.Path) (a why.Answer, ok bool) {
	if s.cfg.Router == nil {
		return a, false
	}
	member, err := s.cfg.Router.Client(string(m.ID))
	if err != nil {
		return a, false
	}
	res, err := member.Why(ctx, &pb.WhyRequest{Tree: tree, Path: []byte(p)})
	var report why.Report
	if err != nil || json.Unmarshal(res.GetJson(), &report) != nil || len(report.Nodes) != 1 {
		return a, false
	}
	a = report.Nodes[0]
	a.Node = m.Name
	return a.Plain(), true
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
			return "", "", status.Error(codes.FailedPrecondition, missing.Error())
		}
		return "", "", status.Errorf(codes.InvalidArgument, "%s is in no tree of this node: `gatesync status` lists their directories; or name the path in the tree, with --tree", cluster.PlainText(path, 4096))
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
	return "", "", status.Errorf(codes.InvalidArgument, "choose a tree with --tree: %s", strings.Join(all, ", "))
}

// parseTyped reads a relative path that a person typed. "." is the tree's directory.
func parseTyped(rel string) (manifest.Path, error) {
	if rel == "." {
		return "", nil
	}
	p, err := manifest.ParsePath(rel)
	if err != nil {
		return "", status.Error(codes.InvalidArgument, err.Error())
	}
	return p, nil
}
