package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cmd/gatesync/cli"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	tree          = "apis"
	file          = "orders.xml"
	firstVersion  = `<api name="orders" version="1"/>` + "\n"
	secondVersion = `<api name="orders" version="2"/>` + "\n"
)

func settings(dir, name string) config.Config {
	cfg := config.Default()
	cfg.Name = name
	cfg.DataDir = filepath.Join(dir, name, "data")
	cfg.Listen = freeAddress()
	cfg.HTTP = ""
	cfg.Trees = []config.Tree{{Name: tree, Path: filepath.Join(dir, name, tree)}}
	return cfg
}

// runCluster founds a cluster, commits two versions of a file, and lets a second node fetch them.
// It returns the settings of the first node, which has stopped.
func runCluster(ctx context.Context, dir string) config.Config {
	first := settings(dir, "gw1")
	must(offline.Init(ctx, first))
	defer background(ctx, must(node.Open(first, node.Options{})).Run)()

	conn := must(local.Dial(ctx, first.DataDir))
	defer func() { check(conn.Close()) }()
	daemon := pb.NewLocalClient(conn)
	awaitNodes(ctx, daemon)
	revision := commit(ctx, daemon, firstVersion, 0)
	commit(ctx, daemon, secondVersion, revision)
	awaitNodes(ctx, daemon)

	var s status.Status
	check(json.Unmarshal(must(daemon.Status(ctx, &pb.StatusRequest{})).GetJson(), &s))
	fmt.Printf("status: %s has a quorum: %t, and revision %d of %s\n", s.Node.Name, s.Quorum, s.Revision, s.Trees[0].Name)

	second := settings(dir, "gw2")
	token := must(daemon.Token(ctx, &pb.TokenRequest{TtlNs: int64(time.Hour), Uses: 1})).GetToken()
	must(offline.Join(ctx, second, offline.JoinOptions{Via: first.Listen, Token: token}))
	second = must(config.Load(second.DataDir, config.Source{}))
	check(node.Resync(ctx, second, node.ResyncOptions{}, func(*pb.ResyncEvent) error { return nil }))
	fmt.Printf("resync: %s", must(os.ReadFile(filepath.Join(second.Trees[0].Path, file))))

	serve(ctx, second)
	return first
}

// serve runs a node as the daemon does, until it answers.
func serve(ctx context.Context, cfg config.Config) {
	defer background(ctx, func(ctx context.Context) error { return node.Serve(ctx, cfg, node.Options{}) })()

	conn, err := local.Dial(ctx, cfg.DataDir)
	for errors.As(err, new(*local.NotRunningError)) && ctx.Err() == nil {
		time.Sleep(50 * time.Millisecond)
		conn, err = local.Dial(ctx, cfg.DataDir)
	}
	check(err)
	awaitNodes(ctx, pb.NewLocalClient(conn))
	check(conn.Close())
	fmt.Println("serve:", cfg.Name, "answers")
}

func awaitNodes(ctx context.Context, daemon pb.LocalClient) {
	must(daemon.Wait(ctx, &pb.WaitRequest{TimeoutNs: int64(time.Minute)}))
}

// commit replaces the version of the file that a revision has made, and returns the new revision.
func commit(ctx context.Context, daemon pb.LocalClient, content string, replaces uint64) uint64 {
	change := &pb.Change{Path: []byte(file), Expect: replaces, New: &pb.Entry{Kind: fileKind}}
	stream := must(daemon.ProposeChangeset(ctx))
	for _, message := range []*pb.ProposeChangesetRequest{
		{Of: &pb.ProposeChangesetRequest_Header{Header: &pb.ProposalHeader{Tree: tree, Atomic: true, Message: "by a program"}}},
		{Of: &pb.ProposeChangesetRequest_Changes{Changes: &pb.ProposalChanges{Changes: []*pb.Change{change}}}},
		{Of: &pb.ProposeChangesetRequest_Content{Content: &pb.ProposalContent{Data: []byte(content), End: true}}},
	} {
		check(stream.Send(message))
	}
	return must(stream.CloseAndRecv()).GetResult().GetRevision()
}

// runCommands runs a command of gatesync in this process, and finds the commands that a program can add to its own.
func runCommands(ctx context.Context, cfg config.Config) {
	var out bytes.Buffer
	program := cli.Program{Stdin: strings.NewReader(""), Stdout: &out, Stderr: os.Stderr, Version: "0.1.0"}
	code := program.Run(ctx, []string{"config", "check", "--data-dir", cfg.DataDir})

	found, _, err := program.Command().Find([]string{"publish"})
	check(err)
	fmt.Println("commands: exit code", code, "and a command", found.Name())
}
