package syncer_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer"
)

var verdictSeeds = flag.Uint64("verdict-seeds", 40, "how many changes TestPromise_NoSurpriseDelete_OneVerdict generates")

// fileSet has the content of each file of a directory.
type fileSet = map[string]string

// A tree, a push and publish --delete give one verdict for one change.
func TestPromise_NoSurpriseDelete_OneVerdict(t *testing.T) {
	t.Parallel()
	compare := func(name string, limit manifest.DeleteLimit, before, after fileSet) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tree, committed := syncer.TreeHolds(t, limit, before, func(root string) { changeFiles(t, root, before, after) })
			push, publish := pushHolds(t, limit, before, after), publishHolds(t, limit, committed, after)
			if t.Logf("held by the tree: %t, by push: %t, by publish: %t", tree, push, publish); tree != push || tree != publish {
				t.Errorf("limit %+v\nbefore %v\nafter  %v", limit, before, after)
			}
		})
	}
	small := manifest.DeleteLimit{Count: 1, Percent: 30}
	compare("originals emptied", small, fileSet{"a": "1", "b": "2", "old/a": "1", "old/b": "2"}, fileSet{"a": "", "b": ""})
	compare("originals filled", small, fileSet{"a": "", "b": "", "old/a": "1", "old/b": "2"}, fileSet{"a": "3", "b": "4"})
	compare("a file becomes a directory", small, fileSet{"a": "1", "b": "2", "c": "3"}, fileSet{"a/x": "4", "c": "3"})
	three := fileSet{"a": "1", "b": "2", "c": "3"}
	compare("files become directories", small, three, fileSet{"a/x": "4", "b/x": "5", "c": "3"})
	compare("all files become directories", small, three, fileSet{"a/x": "4", "b/x": "5", "c/x": "6"})
	compare("all files emptied", small, three, fileSet{"a": "", "b": "", "c": ""})
	compare("the only file gives way to another", small, fileSet{"a": "1"}, fileSet{"b": ""})
	for seed := range *verdictSeeds {
		r := rand.New(rand.NewPCG(seed, 0))
		before, after := generateChange(r)
		compare(fmt.Sprint("seed ", seed), manifest.DeleteLimit{Count: 1 + r.IntN(3), Percent: 10 + 20*r.IntN(3)}, before, after)
	}
}

// generateChange returns a directory before and after a mix of deletions, moves, replacements, edits and additions.
func generateChange(r *rand.Rand) (before, after fileSet) {
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	name := func() string {
		return pick("", "api/", "api/", "api.old/", "lib/") + pick("a", "b", "c", "d") + pick(".xml", ".xml", ".log", "")
	}
	content := func() string { return fmt.Sprint(r.IntN(1000)) }
	before, after = fileSet{}, fileSet{}
	for n := 1 + r.IntN(11); len(before) < n; {
		before[name()] = content()
	}
	edits := []func(p string){
		func(string) {},
		func(p string) { after[p] = before[p] },
		func(p string) { after[p] = pick("", content()) },
		func(p string) { after["moved/"+path.Base(p)] = pick(before[p], content(), "") },
		func(p string) { after[path.Join(path.Dir(p), "v2"+path.Base(p))] = pick(before[p], content(), "") },
		func(p string) { after[p+"/x"] = pick(content(), "") },
		func(p string) { after[p] = "" },
		func(string) { after[name()] = content() },
	}
	mix := []int{0, r.IntN(len(edits)), r.IntN(len(edits)), r.IntN(len(edits))}
	for _, p := range slices.Sorted(maps.Keys(before)) {
		edits[mix[r.IntN(len(mix))]](p)
	}
	for p := range after {
		delete(after, path.Dir(p)) // a directory has taken this path
	}
	if len(before) == 1 && len(after) == 0 { // an empty source stands for a replaced root, which is no deletion of a file
		after[name()] = content()
	}
	return before, after
}

func require(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func changeFiles(t *testing.T, root string, before, after fileSet) {
	for p := range before {
		if content, stays := after[p]; !stays || content == "" {
			require(t, os.Remove(filepath.Join(root, p)))
		}
	}
	for p, content := range after {
		if old, was := before[p]; !was || old != content || content == "" {
			name := filepath.Join(root, p)
			require(t, os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644))
		}
	}
}

func pushHolds(t *testing.T, limit manifest.DeleteLimit, before, after fileSet) bool {
	src, tree := t.TempDir(), config.Tree{Name: "t", Path: t.TempDir()}
	r, err := target.OpenReceiver(target.ReceiverConfig{DataDir: t.TempDir(), Trees: []config.Tree{tree}, Late: true, Limit: limit})
	require(t, err)
	defer r.Close()
	push := func() []target.Line {
		folder, err := target.OpenFolder(src, "")
		require(t, err)
		defer folder.Close()
		here, there := net.Pipe()
		served := make(chan error, 1)
		go func() { served <- r.Serve(t.Context(), there) }()
		sums, err := target.Push(t.Context(), here, folder, target.Options{Trees: []string{""}, Delete: target.DeleteHeld})
		require(t, err, <-served)
		return sums[0].Lines
	}
	changeFiles(t, src, nil, before)
	push()
	changeFiles(t, src, before, after)
	return slices.ContainsFunc(push(), func(l target.Line) bool { return l.What == target.WhatHeld })
}

func publishHolds(t *testing.T, limit manifest.DeleteLimit, committed *manifest.Manifest, after fileSet) bool {
	src := t.TempDir()
	changeFiles(t, src, nil, after)
	c := client.Client{LocalClient: fixedDaemon{tree: committed}, Notice: func(string) {}}
	o := client.PublishOptions{Tree: "t", From: src, Delete: true, MaxDelete: map[string]manifest.DeleteLimit{"t": limit}}
	edit, err := c.Publish(t.Context(), []string{"."}, o)
	if err == nil {
		_, err = c.Commit(t.Context(), edit, client.CommitOptions{DryRun: true})
	}
	if err != nil && !strings.Contains(err.Error(), "add --force") && !strings.Contains(err.Error(), "no file to publish") {
		t.Fatal(err)
	}
	return err != nil
}

// fixedDaemon answers the calls with which a publish is planned.
type fixedDaemon struct {
	pb.LocalClient
	tree *manifest.Manifest
}

func (fixedDaemon) Status(context.Context, *pb.StatusRequest, ...grpc.CallOption) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Json: []byte("{}")}, nil
}

func (fixedDaemon) Wait(context.Context, *pb.WaitRequest, ...grpc.CallOption) (*pb.WaitResponse, error) {
	return &pb.WaitResponse{}, nil
}

func (fixedDaemon) Locate(context.Context, *pb.LocateRequest, ...grpc.CallOption) (*pb.LocateResponse, error) {
	return &pb.LocateResponse{Tree: "t"}, nil
}

func (d fixedDaemon) ReadTree(context.Context, *pb.ReadTreeRequest, ...grpc.CallOption) (pb.Local_ReadTreeClient, error) {
	res := &pb.ReadTreeResponse{}
	d.tree.All(func(p manifest.Path, n manifest.Node) bool {
		res.Nodes = append(res.Nodes, &pb.TreeNode{Path: []byte(p), Node: proto.FromNode(n)})
		return true
	})
	return &treeStream{next: res}, nil
}

func (fixedDaemon) Log(context.Context, *pb.LogRequest, ...grpc.CallOption) (pb.Local_LogClient, error) {
	return noCommits{}, nil
}

type noCommits struct{ grpc.ClientStream }

func (noCommits) Recv() (*pb.Commit, error) { return nil, io.EOF }

type treeStream struct {
	grpc.ClientStream
	next *pb.ReadTreeResponse
}

func (s *treeStream) Recv() (res *pb.ReadTreeResponse, err error) {
	if res, s.next = s.next, nil; res == nil {
		return nil, io.EOF
	}
	return res, nil
}
