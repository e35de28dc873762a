package action

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"testing"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// heldDaemon has held items, and records the decisions about them.
type heldDaemon struct {
	pb.LocalClient
	items   []*pb.HeldItem
	decided []string
}

func (d *heldDaemon) Held(context.Context, *pb.HeldRequest, ...grpc.CallOption) (*pb.HeldResponse, error) {
	return &pb.HeldResponse{Items: d.items}, nil
}

func (d *heldDaemon) Resolve(_ context.Context, r *pb.ResolveRequest, _ ...grpc.CallOption) (*pb.ResolveResponse, error) {
	d.decided = append(d.decided, fmt.Sprintf("%s %s %s", r.GetAction(), r.GetTree(), r.GetPaths()))
	return &pb.ResolveResponse{Resolved: 1}, nil
}

func (*heldDaemon) Status(context.Context, *pb.StatusRequest, ...grpc.CallOption) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Json: []byte("{}")}, nil
}

func (*heldDaemon) Wait(context.Context, *pb.WaitRequest, ...grpc.CallOption) (*pb.WaitResponse, error) {
	return &pb.WaitResponse{Verdict: &pb.WaitVerdict{Result: pb.WaitVerdict_PROVEN}}, nil
}

// emptyLog has no revision.
type emptyLog struct{ grpc.ClientStream }

func (emptyLog) Recv() (*pb.Commit, error) { return nil, io.EOF }

func (*heldDaemon) Log(context.Context, *pb.LogRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[pb.Commit], error) {
	return emptyLog{}, nil
}

func (d *heldDaemon) planner() Planner {
	noFiles := func(string) (manifest.View, bool) { return manifest.View{}, false }
	return Planner{Self: "gw1", Daemon: func(string) (pb.LocalClient, error) { return d, nil }, Files: noFiles}
}

func item(tree, path, guard, change string) *pb.HeldItem {
	return &pb.HeldItem{Tree: tree, Path: []byte(path), Guard: guard, Change: change}
}

func TestDecisionNamesOnlyThePreviewedPaths(t *testing.T) {
	items := []*pb.HeldItem{
		item("a", "new", "joiner", "add"), item("a", "new/x", "joiner", "add"), item("a", "new/y", "joiner", "add"),
		item("a", "old", "mass-delete", "delete"), item("a", "old/x", "mass-delete", "delete"), item("a", "z", "refused", "add"),
		item("b", "", "root", ""),
	}
	for _, c := range []struct {
		verb, query    string
		shown, decided []string
	}{
		{"approve", "tree=a", []string{"new", "new/x", "new/y", "old", "old/x", "z"}, []string{"approve a [new old z]"}},
		{"approve", "tree=a&path=new/x", []string{"new", "new/x"}, []string{"approve a [new/x]"}},
		{"approve", "tree=a&path=old/x", []string{"old/x"}, []string{"approve a [old/x]"}},
		{"restore", "path=old", []string{"old", "old/x"}, []string{"restore a [old]"}},
		{"retry", "tree=a", []string{"z"}, []string{"retry a [z]"}},
		{"restore", "tree=b", []string{"the whole tree"}, []string{"restore b []"}},
		{"approve", "tree=a&path=other", nil, nil},
		{"approve", "tree=c", nil, nil},
	} {
		d := &heldDaemon{items: items}
		query, _ := url.ParseQuery(c.query)
		r := Request{Verb: c.verb, Query: query}
		plan, err := d.planner().Preview(t.Context(), r)
		if err != nil || len(d.decided) > 0 {
			t.Fatalf("%+v: %v, decided %q", c, err, d.decided)
		}
		var shown []string
		for _, ch := range plan.Changes {
			shown = append(shown, ch.Path)
		}
		_, _, err = d.planner().Confirm(t.Context(), r, plan.Fingerprint)
		if !slices.Equal(shown, c.shown) || !slices.Equal(d.decided, c.decided) || (err == nil) != (c.decided != nil) {
			t.Errorf("%+v: shown %q, decided %q: %v", c, shown, d.decided, err)
		}
	}
}

func TestOutdatedPreviewDecidesNothing(t *testing.T) {
	first := item("a", "x", "write", "change")
	edited := item("a", "x", "write", "change")
	edited.Entry = &pb.Entry{Digest: []byte("other content")}
	for _, later := range [][]*pb.HeldItem{{first, item("a", "y", "write", "delete")}, {item("a", "x", "write", "delete")}, {edited}, nil} {
		d, r := &heldDaemon{items: []*pb.HeldItem{first}}, Request{Verb: "approve"}
		plan, err := d.planner().Preview(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		d.items = later
		if _, _, err := d.planner().Confirm(t.Context(), r, plan.Fingerprint); !errors.Is(err, ErrOutdated) || len(d.decided) > 0 {
			t.Errorf("%v: %v, decided %q", later, err, d.decided)
		}
	}
}
