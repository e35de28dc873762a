package datadir

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// dirWithLog returns the data directory of a node with one tree, whose log lies in a folder.
func dirWithLog(t *testing.T, folder string, change func(*NodeFile)) Dir {
	t.Helper()
	d := Dir(t.TempDir())
	f := NodeFile{Node: "n-0123456789abcdef", Cluster: "c-1", Trees: []TreeFile{{Name: "files", ID: "t-1", Generation: 1}}}
	change(&f)

	identity, first := &pb.InitCluster{ClusterId: f.Cluster}, cluster.Member{ID: f.Node, Name: "gw1"}
	if err := raftstore.Bootstrap(raftstore.Config{Dir: d.Path(folder), ID: f.Node}, identity, first); err != nil {
		t.Fatal(err)
	}
	if err := d.WriteNode(f); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAStartKeepsTheStateOfALogThatItGivesUp(t *testing.T) {
	for name, c := range map[string]struct {
		folder       string
		change       func(*NodeFile)
		keepsChanges bool
	}{
		"it follows the winner of a fork":      {"raft", func(f *NodeFile) { f.YieldTo, f.KeepTrees = 2, true }, true},
		"an operator has recovered another":    {"raft", func(f *NodeFile) { f.YieldTo = 2 }, false},
		"1.7.0 was about to follow the winner": {"raft", func(f *NodeFile) { f.YieldTo, f.HasLostLog = 2, true }, true},
		"1.7.0 had given the log up":           {"raft.diverged", func(f *NodeFile) { f.HasLostLog = true }, true},
	} {
		d := dirWithLog(t, c.folder, c.change)
		for range 2 {
			if _, _, err := d.Begin(slog.New(slog.DiscardHandler)); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}

		logs, err := d.LostLogs()
		if err != nil || len(logs) != 1 || d.HasLostChanges() != c.keepsChanges {
			t.Fatalf("%s: the lost logs are %v (%v), want one, and its changes: %t", name, logs, err, c.keepsChanges)
		}
		if f, _ := d.ReadNode(); f.Trees[0].Returned == c.keepsChanges {
			t.Errorf("%s: the tree is %+v, want that it keeps its records: %t", name, f.Trees[0], c.keepsChanges)
		}
	}
}

func TestASecondLostLogDoesNotReplaceTheFirst(t *testing.T) {
	d := dirWithLog(t, "raft", func(*NodeFile) {})
	for _, clusterID := range []string{"c-1", "c-other", "c-1"} {
		if err := d.KeepLostLog(clusterID); err != nil {
			t.Fatal(err)
		}
	}

	logs, _ := d.LostLogs()
	if len(logs) != 2 {
		t.Fatalf("the lost logs are %v, want the two of this cluster", logs)
	}
	for i := range logs {
		if !d.HasLostChanges() {
			t.Errorf("no changes are left after %d of the logs", i)
		}
		if err := logs[i].EndChanges(); err != nil {
			t.Fatal(err)
		}
	}
	if d.HasLostChanges() {
		t.Error("changes are left after both logs")
	}
}

func TestALogThatCannotBeReadVoidsTheRecords(t *testing.T) {
	d := dirWithLog(t, "raft", func(f *NodeFile) { f.YieldTo, f.KeepTrees = 2, true })
	if err := os.WriteFile(filepath.Join(d.Raft(), "log.db"), make([]byte, 1<<16), 0o600); err != nil {
		t.Fatal(err)
	}

	f, _, err := d.Begin(slog.New(slog.DiscardHandler))
	if err != nil || !f.Trees[0].Returned || d.HasLostChanges() {
		t.Errorf("the tree is %+v (%v), want that it saves all files which the cluster lacks", f.Trees[0], err)
	}
}
