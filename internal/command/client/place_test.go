package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// emptyTree answers each question about a tree with no files, and keeps the questions.
type emptyTree struct {
	pb.LocalClient
	asked []*pb.ReadTreeRequest
}

type oneAnswer struct {
	grpc.ClientStream
	isSent bool
}

func (a *oneAnswer) Recv() (*pb.ReadTreeResponse, error) {
	if a.isSent {
		return nil, io.EOF
	}
	a.isSent = true
	return &pb.ReadTreeResponse{Revision: 1}, nil
}

func (e *emptyTree) ReadTree(
	_ context.Context, req *pb.ReadTreeRequest, _ ...grpc.CallOption,
) (grpc.ServerStreamingClient[pb.ReadTreeResponse], error) {
	e.asked = append(e.asked, req)
	return &oneAnswer{}, nil
}

func (*emptyTree) Log(context.Context, *pb.LogRequest, ...grpc.CallOption) (pb.Local_LogClient, error) {
	return noCommits{}, nil
}

type noCommits struct{ grpc.ClientStream }

func (noCommits) Recv() (*pb.Commit, error) { return nil, io.EOF }

func TestPlaceNeverAsksForTheWholeTree(t *testing.T) {
	info, err := os.Stat("place_test.go")
	if err != nil {
		t.Fatal(err)
	}
	source, daemon := sourceFile{path: "api/a.xml", info: info}, &emptyTree{}
	p := &publisher{PublishOptions: PublishOptions{Place: true}, daemon: Client{LocalClient: daemon}, files: []sourceFile{source}}
	p.placed = []placedFile{{source, kind.Artifact{Folder: "api", Name: "Orders"}}}
	if _, err := p.plan(t.Context()); err != nil {
		t.Fatal(err)
	}

	got := lists.Map(daemon.asked, func(r *pb.ReadTreeRequest) string { return fmt.Sprintf("%s %s", r.GetDefining(), r.GetPaths()) })
	if want := []string{"[Orders] []", "[] [api/a.xml api]"}; !slices.Equal(got, want) {
		t.Errorf("it asks for %q, want %q", got, want)
	}
}

func TestPlaceFollowsALinkWithoutAChoiceOfTrees(t *testing.T) {
	dir := t.TempDir()
	server, linked := filepath.Join(dir, "mi/repository/deployment/server"), filepath.Join(dir, "shared")
	synapse := filepath.Join(server, "synapse-configs/default")
	document := func(root string) []byte {
		return []byte("<" + root + ` xmlns="http://ws.apache.org/ns/synapse" name="a"/>`)
	}
	if err := errors.Join(
		os.MkdirAll(synapse, 0o700), os.Mkdir(linked, 0o700), os.Symlink(linked, filepath.Join(synapse, "sequences")),
		os.WriteFile(filepath.Join(dir, "auth.xml"), document("sequence"), 0o600),
		os.WriteFile(filepath.Join(dir, "ping.xml"), document("api"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	s := status.Status{Trees: []status.TreeStatus{
		{Name: "server", Preset: "wso2", Path: server},
		{Name: "shared", Preset: "wso2", Path: linked},
	}}

	for _, c := range []struct{ tree, file, want string }{
		{"", "auth.xml", "shared auth.xml"},
		{"server", "auth.xml", "shared auth.xml"},
		{"shared", "auth.xml", "shared auth.xml"},
		{"", "ping.xml", "server synapse-configs/default/api/ping.xml"},
		{"shared", "ping.xml", "because it belongs to tree server: leave --tree out"},
	} {
		p := &publisher{PublishOptions: PublishOptions{Place: true, Tree: c.tree, From: dir}, daemon: Client{Notice: func(string) {}}}
		if err := p.choosePlacerIn(t.Context(), s); err != nil {
			t.Fatalf("%s in tree %q: %v", c.file, c.tree, err)
		}
		p.in.Tree = p.Tree

		err := p.place([]string{c.file})
		got := fmt.Sprint(err)
		if err == nil {
			got = p.in.Tree + " " + string(p.files[0].path)
		}
		if !strings.HasSuffix(got, c.want) {
			t.Errorf("%s in tree %q: %s, want %s", c.file, c.tree, got, c.want)
		}
	}
}
