package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

//test:medium
func TestPromise_NoSurpriseDelete_IgnoredPathLeavesOnlyTheLog(t *testing.T) {
	vhost.Parallel(t, testIgnoredPathLeavesOnlyTheLog)
}

func testIgnoredPathLeavesOnlyTheLog(t testing.TB) {
	first, second := newGateway(t, "gw1"), newGateway(t, "gw2")
	if _, err := offline.Init(t.Context(), first.cfg); err != nil {
		t.Fatal(err)
	}
	first.run().write("a.log", "a")
	join := offline.JoinOptions{Via: first.address(), Token: first.token(time.Minute, 1), Version: "test", Follower: true}
	if _, err := offline.Join(t.Context(), second.cfg, join); err != nil {
		t.Fatal(err)
	}
	waitForFile(t, "a.log", "a", second.run())
	second.waitsFor(2) // a node that stops during its join holds the files that it finds at the next start
	second.stop()

	first.setRules(rules.Set{rules.Ignore: {"*.log"}})
	hasNoLog := func(ctx context.Context, c pb.LocalClient) error {
		stream, err := c.ReadTree(ctx, &pb.ReadTreeRequest{Tree: "server"})
		for err == nil {
			var part any
			if part, err = stream.Recv(); strings.Contains(fmt.Sprint(part), ".log") {
				return fmt.Errorf("the committed tree has %v", part)
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	}
	eventually(t, func() error { return first.local(hasNoLog) })
	second.write("b.log", "b")
	second.write("site", "1")
	second.run()
	waitForFile(t, "site", "1", first)
	if err := first.local(hasNoLog); err != nil {
		t.Error(err)
	}
	waitForFile(t, "a.log", "a", first, second)

	first.setRules(rules.Set{})
	waitForFile(t, "b.log", "b", first)
	waitForFile(t, "a.log", "a", first, second)
}

func TestWritesIgnored(t *testing.T) {
	t.Parallel()
	all := []*manifest.Ignore{rules.Ignored(rules.Set{rules.Ignore: {"*.log", "*.pid"}}), rules.Ignored(rules.Set{rules.Ignore: {"*.log"}})}
	file := manifest.Entry{Kind: manifest.File}
	for name, c := range map[string]struct {
		change manifest.Committed
		want   bool
	}{
		"ignored by all":    {manifest.Committed{Path: "a.log", New: file}, true},
		"replicated by one": {manifest.Committed{Path: "a.pid", New: file}, false},
		"removed":           {manifest.Committed{Path: "a.log"}, false},
	} {
		if got := writesIgnored([]manifest.Commit{{}, {Changes: []manifest.Committed{c.change}}}, all); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// A member may propose a path before it has read the rules that ignore it.
func TestIgnoredPathThatIsCommittedLateLeavesTheLog(t *testing.T) {
	b := besiege(t)
	b.setRules(rules.Set{rules.Ignore: {"cache"}})
	for seq := range uint64(2) { // the second one follows a pass of the leader
		out, err := b.propose(t, b.changeset(seq+1, &pb.Change{Path: []byte("cache"), New: &pb.Entry{Kind: uint32(manifest.Dir), Mode: 0o755}}))
		if err != nil || out.GetResult().GetRevision() == 0 {
			t.Fatal(out, err)
		}
		eventually(t, func() error {
			if all := b.tree(t); all["cache"] != nil || all["before.xml"] == nil {
				return fmt.Errorf("the committed tree has %v", all)
			}
			return nil
		})
	}
}
