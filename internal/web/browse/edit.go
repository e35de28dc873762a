package browse

import (
	"context"
	"errors"
	"slices"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// listed is a *pb.HeldItem or a *pb.Conflict.
type listed interface {
	GetTree() string
	GetPath() []byte
}

// Edit is a change that a node holds or has saved, with the entry that the cluster has in its place.
type Edit struct {
	Item    listed
	Node    string
	Local   manifest.Entry
	Current manifest.Node // zero if the cluster has no such path

	read func(context.Context) ([]byte, error) // the content of Local
}

// HeldEdit asks a node for one of its held changes.
func (b Browser) HeldEdit(ctx context.Context, node, tree, path string) (Edit, error) {
	wanted := func(h *pb.HeldItem) bool {
		return h.GetTree() == tree && string(h.GetPath()) == path && h.GetChange() != ""
	}
	missing := notFound("%s holds no change of %q.", text.Name(node), text.Name(path))
	e, err := findEdit(ctx, b, node, b.Held, wanted, (*pb.HeldItem).GetEntry, missing)
	e.read = func(ctx context.Context) ([]byte, error) { return b.HeldContent(ctx, node, e.Local) }
	return e, err
}

// Conflict asks a node for one of its saved copies.
func (b Browser) Conflict(ctx context.Context, node, id string) (Edit, error) {
	wanted := func(c *pb.Conflict) bool { return c.GetId() == id }
	missing := notFound("%s has no saved copy %q. It may have been resolved.", text.Name(node), text.Name(id))
	e, err := findEdit(ctx, b, node, b.Conflicts, wanted, (*pb.Conflict).GetLost, missing)
	e.read = func(ctx context.Context) ([]byte, error) { return b.ConflictContent(ctx, node, id) }
	return e, err
}

// findEdit returns the wanted item of a node's list, or the error missing.
func findEdit[T listed](ctx context.Context, b Browser, node string,
	list func(context.Context, string) ([]T, error), wanted func(T) bool, entry func(T) *pb.Entry, missing error,
) (Edit, error) {
	if !slices.ContainsFunc(b.Members(), func(m Member) bool { return m.Name == node }) {
		return Edit{}, unknownNode(node)
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	all, err := list(ctx, node)
	if err != nil {
		return Edit{}, errors.New(text.Name(node) + " cannot be asked: " + reason(err))
	}
	i := slices.IndexFunc(all, wanted)
	if i < 0 {
		return Edit{}, missing
	}
	e := Edit{Item: all[i], Node: node}
	if v, ok := b.View(e.Item.GetTree()); ok {
		e.Current, _ = v.Manifest.Get(manifest.Path(e.Item.GetPath()))
	}
	e.Local, err = proto.ToEntry(entry(all[i]))
	return e, err
}

// EditDiff returns how an edit differs from the cluster's entry.
func (b Browser) EditDiff(ctx context.Context, e Edit) Diff {
	return b.compare(ctx, manifest.Path(e.Item.GetPath()), e.Current.Entry, e.Local, e.read)
}
