package browse

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	askTimeout   = 4 * time.Second // for another node, or for content
	nodesPerPage = 20              // that are asked at once
	maxReason    = 1000            // bytes of an error of another node
)

// Answer is the list of one node.
type Answer[T any] struct {
	Node  string
	Items []T
	Error string // why the node has not answered
}

// Survey has the answers of a page of the nodes that report something.
type Survey[T any] struct {
	Answers []Answer[T] // none of them is empty
	Paging  Paging      // of the nodes
	Down    []string    // nodes that cannot be asked
}

// AllHeld returns the held paths of one node, or of all nodes ("") that report some.
func (b Browser) AllHeld(ctx context.Context, node string, page int) (Survey[*pb.HeldItem], error) {
	return survey(ctx, b.Members(), node, page, (*pb.TreeState).GetHeld, b.Held)
}

// AllConflicts returns the conflicts of one node, or of all nodes ("") that report some. The newest come first.
func (b Browser) AllConflicts(ctx context.Context, node string, page int) (Survey[*pb.Conflict], error) {
	s, err := survey(ctx, b.Members(), node, page, (*pb.TreeState).GetConflicts, b.Conflicts)
	for i, a := range s.Answers {
		s.Answers[i].Items = slices.SortedStableFunc(slices.Values(a.Items), func(x, y *pb.Conflict) int {
			return cmp.Compare(y.GetTimeNs(), x.GetTimeNs())
		})
	}
	return s, err
}

func survey[T any](ctx context.Context, members []Member, only string, page int,
	count func(*pb.TreeState) uint64, ask func(context.Context, string) ([]T, error),
) (s Survey[T], err error) {
	var names []string
	for _, m := range members {
		switch {
		case only != "" && m.Name != only:
		case !m.Alive:
			s.Down = append(s.Down, m.Name)
		case only != "" || m.Self || slices.ContainsFunc(m.Trees, func(t *pb.TreeState) bool { return count(t) > 0 }):
			names = append(names, m.Name)
		}
	}
	if only != "" && len(names)+len(s.Down) == 0 {
		return s, unknownNode(only)
	}
	slices.Sort(names)
	slices.Sort(s.Down)
	s.Paging = Paginate(len(names), nodesPerPage, page)
	names = names[s.Paging.From:s.Paging.To]
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answers := await.All(names, func(name string) Answer[T] {
		items, err := ask(ctx, name)
		return Answer[T]{Node: name, Items: items, Error: reason(err)}
	})
	s.Answers = slices.DeleteFunc(answers, func(a Answer[T]) bool { return len(a.Items) == 0 && a.Error == "" })
	return s, nil
}

func unknownNode(name string) error { return notFound("The cluster has no node %q.", text.Name(name)) }

// reason returns an error in words that can be shown, and "" for nil.
func reason(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, context.DeadlineExceeded) || status.Code(err) == codes.DeadlineExceeded:
		return "no answer in time"
	}
	return cluster.PlainText(status.Convert(err).Message(), maxReason)
}
