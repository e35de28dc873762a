package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// A power cut right after a join can bring back the note of that join. The next start deletes it. A
// node that joins again always gets a new identity.
func TestANoteOfAJoinThatOutlivedItMakesNoOldSelf(t *testing.T) {
	vhost.Parallel(t, testANoteOfAJoinThatOutlivedItMakesNoOldSelf)
}

func testANoteOfAJoinThatOutlivedItMakesNoOldSelf(t testing.TB) {
	g := [2]*gateway{newGateway(t, "gw1"), newGateway(t, "gw2")}
	if _, err := offline.Init(t.Context(), g[0].cfg); err != nil {
		t.Fatal(err)
	}
	g[0].run()
	d := datadir.Dir(g[1].cfg.DataDir)
	again := func(name string) string {
		t.Helper()
		g[1].cfg.Name = name
		made, err := offline.Join(t.Context(), g[1].cfg, offline.JoinOptions{Via: g[0].address(), Token: g[0].token(time.Minute, 1), Again: true, Version: "test"})
		if err != nil {
			t.Fatal(err)
		}
		return string(made.Node)
	}
	ids := map[string]string{}
	note := func() datadir.Joining {
		t.Helper()
		f, err := d.ReadNode()
		if err != nil {
			t.Fatal(err)
		}
		key, err := os.ReadFile(datadir.IdentityFiles(g[1].cfg).Key)
		if err != nil {
			t.Fatal(err)
		}
		return datadir.Joining{Node: f.Node, Key: key}
	}
	put := func(j datadir.Joining) {
		t.Helper()
		if err := datadir.WriteJSON(d.JoiningPath(), j); err != nil {
			t.Fatal(err)
		}
	}
	ids[again("gw2")] = "the first"
	first := note()
	put(first)
	second := again("gw3")
	if who := ids[second]; who != "" {
		t.Fatalf("it came back as %s", who)
	}
	ids[second] = "the second"
	put(first) // of an earlier identity
	if who := ids[again("gw4")]; who != "" {
		t.Fatalf("it came back as %s", who)
	}

	put(note())
	g[1].run()
	g[1].stop()
	if _, err := os.Stat(d.JoiningPath()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the note of a join outlives the start: %v", err)
	}
	// An interrupted join continues with its identity.
	begun := newJoining(t)
	put(begun)
	g[1].run()
	g[1].stop()
	if id := again("gw5"); id != string(begun.Node) {
		t.Errorf("an interrupted join begins anew, as %s", id)
	}
	// If the cluster has removed that node meanwhile, the next join begins anew.
	err := g[0].local(func(ctx context.Context, c pb.LocalClient) error {
		_, err := c.RemoveNode(ctx, &pb.RemoveNodeRequest{Node: "gw5", Force: true})
		return err
	})
	if err = errors.Join(err, os.Remove(d.NodePath())); err != nil {
		t.Fatal(err)
	}
	put(begun)
	g[1].cfg.Name = "gw6"
	o := offline.JoinOptions{Via: g[0].address(), Token: g[0].token(time.Minute, 1), Again: true, Version: "test"}
	if _, err := offline.Join(t.Context(), g[1].cfg, o); err == nil || !strings.Contains(err.Error(), "run the command again") {
		t.Errorf("an interrupted join of a removed node: %v", err)
	}
	if id := again("gw6"); id == string(begun.Node) {
		t.Error("it came back as what was removed")
	}
}

// The cluster has admitted a node, the answer was lost, and the token has ended since. The new
// token that the error advises completes the join, and a used one does not.
func TestAJoinWithoutAnAnswerEndsWithANewToken(t *testing.T) {
	vhost.Parallel(t, testAJoinWithoutAnAnswerEndsWithANewToken)
}

func testAJoinWithoutAnAnswerEndsWithANewToken(t testing.TB) {
	member, joiner := newGateway(t, "gw1"), newGateway(t, "gw2")
	if _, err := offline.Init(t.Context(), member.cfg); err != nil {
		t.Fatal(err)
	}
	member.run()
	join := func(g *gateway, name, token string, as datadir.Joining) (offline.Made, error) {
		d := datadir.Dir(g.cfg.DataDir)
		if err := errors.Join(os.RemoveAll(string(d)), os.Mkdir(string(d), 0o700), datadir.WriteJSON(d.JoiningPath(), as)); err != nil {
			t.Fatal(err)
		}
		g.cfg.Name = name
		return offline.Join(t.Context(), g.cfg, offline.JoinOptions{Via: member.address(), Token: token, Version: "test"})
	}
	begun, used := newJoining(t), member.token(time.Minute, 1)
	if _, err := join(newGateway(t, "gw3"), "gw3", used, newJoining(t)); err != nil {
		t.Fatal(err)
	}
	if _, err := join(joiner, "gw2", member.token(time.Minute, 1), begun); err != nil {
		t.Fatal(err)
	}
	if _, err := join(joiner, "gw2", used, begun); err == nil || !strings.Contains(err.Error(), "used up") {
		t.Errorf("with the token of another node: %v", err)
	}
	fresh := member.token(time.Minute, 1)
	if _, err := join(joiner, "gw4", fresh, begun); err == nil || !strings.Contains(err.Error(), "gatesync remove gw2") {
		t.Errorf("with another name: %v", err)
	}
	if made, err := join(joiner, "gw2", fresh, begun); err != nil || made.Node != begun.Node {
		t.Fatalf("with a new token it joins as %q, want %s: %v", made.Node, begun.Node, err)
	}
}

// All errors that stop a node from continuing as itself advise the same: to join again.
func TestOneRemedyForWhoCannotGoOn(t *testing.T) {
	t.Parallel()
	for _, err := range []error{
		&datadir.PartError{DataDir: "/d", Part: "raft"}, &datadir.PartError{DataDir: "/d", Part: "tls"}, &datadir.PartError{DataDir: "/d", Part: "node.json"},
		&raftstore.DamagedError{File: "log.db", Err: errors.New("x")},
		&transport.TwinError{Addr: "a:1"}, &transport.WentBackError{Addr: "a:1"}, &transport.RemovedError{Addr: "a:1"},
	} {
		if text := err.Error(); !strings.Contains(text, cluster.JoinAgain) || strings.Contains(text, "new data directory") {
			t.Errorf("%T: %s", err, text)
		}
	}
}

// A used token admits no other node, and gives nobody else a certificate of the node that used it.
// That node itself may ask again, because the answer may have been lost.
func TestPromise_OwnTree_AUsedTokenMakesNobodyElsesCertificate(t *testing.T) {
	vhost.Parallel(t, testAUsedTokenMakesNobodyElsesCertificate)
}

func testAUsedTokenMakesNobodyElsesCertificate(t testing.TB) {
	g := [2]*gateway{newGateway(t, "gw1"), newGateway(t, "gw2")}
	if _, err := offline.Init(t.Context(), g[0].cfg); err != nil {
		t.Fatal(err)
	}
	g[0].run()
	token := g[0].token(time.Minute, 1)
	tok, err := transport.ParseToken(token)
	if err != nil {
		t.Fatal(err)
	}
	begun := newJoining(t)
	ask := func(j datadir.Joining) error {
		t.Helper()
		csr, err := transport.NewCSR(j.Key)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := transport.DialJoin(t.Context(), g[0].address(), tok)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, err = pb.NewJoinClient(conn).Join(t.Context(), &pb.JoinRequest{
			TokenId: tok.ID, Secret: tok.Secret, NodeId: string(j.Node), CsrDer: csr, Name: "gw2", Address: "127.0.0.1:1",
			Store: "s-1", ClockNs: time.Now().UnixNano(), Format: machine.MaxFormat, Trees: []string{"server"},
		})
		return err
	}
	if err := errors.Join(ask(begun), ask(begun)); err != nil {
		t.Errorf("the node itself, twice: %v", err)
	}
	thief := newJoining(t)
	if err := ask(datadir.Joining{Node: begun.Node, Key: thief.Key}); err == nil || !strings.Contains(err.Error(), "not its key's") {
		t.Errorf("whoever finds the token gets the certificate of who used it: %v", err)
	}
	if err := ask(thief); err == nil || !strings.Contains(err.Error(), "used up") {
		t.Errorf("a used token admits somebody else: %v", err)
	}
}

// newJoining makes the id and the key that a node keeps while it joins.
func newJoining(t testing.TB) datadir.Joining {
	t.Helper()
	key, err := transport.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	csr, err := transport.NewCSR(key)
	if err != nil {
		t.Fatal(err)
	}
	id, err := transport.IDOfKey(csr)
	if err != nil {
		t.Fatal(err)
	}
	return datadir.Joining{Node: id, Key: key}
}

//test:medium
func TestWhoMayNotJoinIsToldWhy(t *testing.T) {
	t.Parallel()
	first, other := newGateway(t, "gw1"), newGateway(t, "gw1")
	for _, g := range []*gateway{first, other} {
		if _, err := offline.Init(t.Context(), g.cfg); err != nil {
			t.Fatal(err)
		}
		g.run()
	}
	used := first.token(time.Hour, 1)
	if err := newGateway(t, "used").join(first, used); err != nil {
		t.Fatal(err)
	}
	expired := first.token(time.Nanosecond, 1)
	good := first.token(time.Hour, 100)
	for name, c := range map[string]struct {
		prepare func(*gateway, *offline.JoinOptions)
		says    string
	}{
		"used up token":     {func(_ *gateway, o *offline.JoinOptions) { o.Token = used }, "used up"},
		"expired token":     {func(_ *gateway, o *offline.JoinOptions) { o.Token = expired }, "expired"},
		"other fingerprint": {func(_ *gateway, o *offline.JoinOptions) { o.Token = other.token(time.Minute, 1) }, "not of the cluster that made the token"},
		"no token":          {func(_ *gateway, o *offline.JoinOptions) { o.Token = "secret" }, "gatesync token"},
		"name taken":        {func(g *gateway, _ *offline.JoinOptions) { g.cfg.Name = "gw1" }, "gw1"},
		"clock": {func(_ *gateway, o *offline.JoinOptions) {
			o.Now = func() time.Time { return time.Now().Add(3 * time.Hour) }
		}, "Set both right"},
		"unknown tree": {func(g *gateway, _ *offline.JoinOptions) { g.cfg.Trees[0].Name = "confg" }, "does not know confg"},
		"other's root": {func(g *gateway, _ *offline.JoinOptions) {
			dir := filepath.Join(g.cfg.Trees[0].Path, ".gatesync")
			if err := os.MkdirAll(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "marker.json"), []byte(`{"cluster":"c-elsewhere"}`), 0o644); err != nil {
				t.Fatal(err)
			}
		}, "belongs to cluster c-elsewhere"},
		"other's data directory": {func(g *gateway, _ *offline.JoinOptions) {
			if _, err := offline.Init(t.Context(), g.cfg); err != nil {
				t.Fatal(err)
			}
		}, "is already node"},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGateway(t, strings.ReplaceAll(strings.ReplaceAll(name, " ", "-"), "'", ""))
			o := offline.JoinOptions{Via: first.address(), Token: good, Version: "test"}
			c.prepare(g, &o)
			_, err := offline.Join(t.Context(), g.cfg, o)
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%v; want a word on %q", err, c.says)
			}
		})
	}
	// A refused join leaves nothing behind that blocks the next one.
	g := newGateway(t, "second-try")
	if err := g.join(first, expired); err == nil {
		t.Error("an expired token was good")
	}
	if err := g.join(first, good); err != nil {
		t.Error(err)
	}
}
