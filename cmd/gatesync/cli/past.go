package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// past reads earlier revisions from the daemon.
type past struct{ pb.LocalClient }

// located is what a person means by a tree, paths and a point in time.
type located struct {
	tree     string
	paths    []manifest.Path
	revision manifest.Revision
	newest   manifest.Revision
}

// locate asks the daemon for the tree, the paths and the revision that are meant. The
// tree may be unknown ("") if the cluster has several and there is no path.
func (p past) locate(ctx context.Context, tree string, paths []string, at history.Point) (located, error) {
	tree, paths, err := p.shellPaths(ctx, tree, paths)
	if err != nil {
		return located{}, err
	}
	req := &pb.LocateRequest{Tree: tree, Revision: uint64(at.Revision)}
	if !at.Time.IsZero() {
		req.TimeNs = at.Time.UnixNano()
	}
	for _, typed := range paths {
		req.Paths = append(req.Paths, []byte(typed))
	}
	res, err := p.Locate(ctx, req)
	if err != nil {
		return located{}, err
	}
	l := located{tree: res.GetTree(), revision: manifest.Revision(res.GetRevision()), newest: manifest.Revision(res.GetNewest())}
	for _, b := range res.GetPaths() {
		l.paths = append(l.paths, manifest.Path(b))
	}
	return l, nil
}

// locateTree is locate for commands that need one tree.
func (p past) locateTree(ctx context.Context, tree string, paths []string, at history.Point) (located, error) {
	l, err := p.locate(ctx, tree, paths, at)
	if err != nil || l.tree != "" {
		return l, err
	}
	s, err := askStatus(ctx, p)
	if err != nil {
		return l, err
	}
	var names []string
	for _, t := range s.Trees {
		names = append(names, t.Name)
	}
	return l, fmt.Errorf("say with --tree which one is meant: %s", strings.Join(names, ", "))
}

// view reads a tree as of a revision, or only what exists at and below the paths.
func (p past) view(ctx context.Context, tree string, rev manifest.Revision, paths []manifest.Path) (*manifest.Manifest, error) {
	req := &pb.ReadTreeRequest{Tree: tree, Revision: uint64(rev), Below: true}
	for _, path := range paths {
		req.Paths = append(req.Paths, []byte(path))
	}
	return p.read(ctx, req)
}

func (p past) read(ctx context.Context, req *pb.ReadTreeRequest) (*manifest.Manifest, error) {
	m := manifest.New()
	_, err := local.Read(ctx, p, req, func(path manifest.Path, n manifest.Node) error {
		m.Set(path, n)
		return nil
	})
	return m, err
}

// commits reads revisions, the newest first.
func (p past) commits(ctx context.Context, req *pb.LogRequest, fn func(manifest.Commit) error) error {
	stream, err := p.Log(ctx, req)
	return each(stream, err, func(m *pb.Commit) error {
		c, err := proto.ToCommit(m)
		if err != nil {
			return err
		}
		return fn(c)
	})
}

// fetchMost is how many contents one call fetches.
const fetchMost = 5000

// missing brings the content of entries to this node, and returns what no member has.
func (p past) missing(ctx context.Context, entries []manifest.Entry) (map[manifest.Digest]bool, error) {
	gone := map[manifest.Digest]bool{}
	req := &pb.FetchContentRequest{}
	for i, e := range entries {
		if e.HasContent() {
			req.Blobs = append(req.Blobs, &pb.BlobInfo{Digest: e.Digest[:], Size: e.Size})
		}
		if len(req.Blobs) == 0 || len(req.Blobs) < fetchMost && i < len(entries)-1 {
			continue
		}
		res, err := p.FetchContent(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, b := range res.GetMissing() {
			d, err := manifest.DigestFromBytes(b)
			if err != nil {
				return nil, err
			}
			gone[d] = true
		}
		req.Blobs = nil
	}
	return gone, nil
}

// fetchFor brings the content that changes need to this node. It returns the changes whose
// content no member has any more.
func (p past) fetchFor(ctx context.Context, changes []manifest.Committed) (lost []manifest.Committed, err error) {
	var needed []manifest.Entry
	for _, ch := range changes {
		if !ch.New.SameContent(ch.Old.Entry) {
			needed = append(needed, ch.New)
		}
	}
	gone, err := p.missing(ctx, needed)
	for _, ch := range changes {
		if ch.New.HasContent() && gone[ch.New.Digest] {
			lost = append(lost, ch)
		}
	}
	return lost, err
}

// lostContent describes what fetchFor has returned for the files of a revision.
func lostContent(lost []manifest.Committed, rev manifest.Revision) string {
	what := showPath(string(lost[0].Path))
	if len(lost) > 1 {
		what += " and " + plural(len(lost)-1, "other file")
	}
	return fmt.Sprintf("no member that answers has the content of %s as of revision %d any more", what, rev)
}

// copyContent writes the content of an entry, which missing has brought to this node.
func (p past) copyContent(ctx context.Context, e manifest.Entry, w io.Writer) error {
	stream, err := p.Content(ctx, &pb.ContentRequest{Digest: e.Digest[:]})
	return each(stream, err, func(m *pb.ContentChunk) error {
		_, err := w.Write(m.GetData())
		return err
	})
}

// inMemory is the size of the largest content that is compared in memory.
const inMemory = 8 << 20

// side opens an entry for a comparison. close frees what it takes.
func (p past) side(ctx context.Context, e manifest.Entry) (s history.Side, closeSide func(), err error) {
	s.Entry = e
	if e.Size <= inMemory {
		var b bytes.Buffer
		err := p.copyContent(ctx, e, &b)
		s.Content = bytes.NewReader(b.Bytes())
		return s, func() {}, err
	}
	f, err := os.CreateTemp("", "gatesync-compare-")
	if err != nil {
		return s, func() {}, err
	}
	closeSide = func() { _ = f.Close() } // it has no name any more, and nobody reads it again
	s.Content = f
	return s, closeSide, errors.Join(os.Remove(f.Name()), p.copyContent(ctx, e, f))
}

// difference is a compared path. lost says that content is needed for more, and no member
// has it any more.
type difference struct {
	history.Difference
	lost bool
}

// compare compares the entries of many paths, and calls fn for each.
func (p past) compare(ctx context.Context, changes []manifest.Committed, fn func(difference) error) error {
	var needed []manifest.Entry
	for _, ch := range changes {
		if history.Needs(ch.Old.Entry, ch.New) {
			needed = append(needed, ch.Old.Entry, ch.New)
		}
	}
	gone, err := p.missing(ctx, needed)
	if err != nil {
		return err
	}
	for _, ch := range changes {
		d, err := p.compareOne(ctx, ch, gone)
		if err != nil {
			return fmt.Errorf("compare %s: %w", showPath(string(ch.Path)), err)
		}
		if err := fn(d); err != nil {
			return err
		}
	}
	return nil
}

func (p past) compareOne(ctx context.Context, ch manifest.Committed, gone map[manifest.Digest]bool) (difference, error) {
	sides := [2]history.Side{{Entry: ch.Old.Entry}, {Entry: ch.New}}
	lost := false
	if history.Needs(ch.Old.Entry, ch.New) {
		for i, s := range sides {
			switch {
			case !s.Entry.HasContent():
			case gone[s.Entry.Digest]:
				lost = true
			default:
				s, closeSide, err := p.side(ctx, s.Entry)
				defer closeSide()
				if err != nil {
					return difference{}, err
				}
				sides[i] = s
			}
		}
	}
	d, err := history.Compare(ch.Path, sides[0], sides[1])
	return difference{d, lost}, err
}

// point reads a revision or a time that was typed.
func point(typed string) (history.Point, error) { return history.ParsePoint(typed, time.Now()) }

func parseRange(typed string) (from, to history.Point, err error) {
	return history.ParseRange(typed, time.Now())
}
