package raftstore

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/raftstore/machine"
)

func flipByte(file string, offset int) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	content[(offset+len(content))%len(content)] ^= 1
	return os.WriteFile(file, content, 0o600)
}

// longPastRevisions are so many that a start skips some, and that these lie behind the snapshot's head.
const longPastRevisions = 1100

func longName(revision int) string { return fmt.Sprintf("%s-%04d", strings.Repeat("d", 60), revision) }

// longPast makes a log with two snapshots, and returns its directory.
func longPast(t *testing.T) string {
	t.Helper()
	c := newTestCluster(t)
	s := c.found(1)[0]
	for revision := 1; revision <= longPastRevisions; revision++ {
		c.mkdir(s, longName(revision))
		if revision >= longPastRevisions-1 {
			c.must(s.raft.Snapshot().Error())
		}
	}
	c.close(s)
	return s.cfg.Dir
}

// flipInOldCommit changes a path in a commit that a start does not decode. The files come before the commits.
func flipInOldCommit(file string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}

	offset := bytes.LastIndex(content, []byte(longName(50)))
	if offset < headSize {
		return fmt.Errorf("the commit at byte %d is not behind the head", offset)
	}
	return flipByte(file, offset)
}

func TestOnlyAWholeSnapshotIsRestoredInOnePass(t *testing.T) {
	t.Parallel()
	const lastByteOfIndex = 32 + 7
	original := longPast(t)
	for name, c := range map[string]struct {
		change   func(snapshot string) error
		restored bool
		damaged  int
	}{
		"it is whole":                   {change: func(string) error { return nil }, restored: true},
		"an older version made it":      {change: func(dir string) error { return os.Remove(dir + "/state.sums") }},
		"the sums are torn":             {change: func(dir string) error { return os.Truncate(dir+"/state.sums", 5) }},
		"the sum has another bit":       {change: func(dir string) error { return flipByte(dir+"/state.sums", -1) }},
		"its index has another bit":     {change: func(dir string) error { return flipByte(dir+"/state.bin", lastByteOfIndex) }, damaged: 1},
		"an old commit has another bit": {change: func(dir string) error { return flipInOldCommit(dir + "/state.bin") }, damaged: 1},
		"its digest has another bit":    {change: func(dir string) error { return flipByte(dir+"/state.bin", -1) }, damaged: 1},
	} {
		t.Run(name, func(t *testing.T) {
			kept, newestDir, _ := copyOfSnapshots(t, original)
			if err := c.change(newestDir); err != nil {
				t.Fatal(err)
			}

			f := &fsm{machine: machine.NewMachine(), moved: func(bool) {}}
			restored := kept.restoreNewest(f, true)
			if (restored != nil) != c.restored || (f.machine.Revision() == longPastRevisions) != c.restored {
				t.Errorf("restored %v, at revision %d", restored, f.machine.Revision())
			}
			if newest, damaged, err := kept.inspect(restored, true); err != nil || newest == 0 || len(damaged) != c.damaged {
				t.Errorf("the newest is %d, damaged are %q: %v", newest, damaged, err)
			}
			if kept.restoreNewest(&fsm{machine: machine.NewMachine(), moved: func(bool) {}}, true) == nil {
				t.Error("the next start needs Raft's checksum again")
			}
		})
	}
}

func TestOnlyADaemonVerifiesTheOlderSnapshot(t *testing.T) {
	t.Parallel()
	_, original := past(t)
	for brief, want := range map[bool]int{true: 0, false: 1} {
		kept, _, olderDir := copyOfSnapshots(t, original)
		if err := flipByte(olderDir+"/state.bin", -1); err != nil {
			t.Fatal(err)
		}

		restored := kept.restoreNewest(&fsm{machine: machine.NewMachine(), moved: func(bool) {}}, brief)
		if _, damaged, err := kept.inspect(restored, brief); err != nil || len(damaged) != want {
			t.Errorf("brief is %t: damaged are %q, %v", brief, damaged, err)
		}
	}
}

func TestSkippedCommitsOutliveTheirSnapshot(t *testing.T) {
	t.Parallel()
	kept, newestDir, _ := copyOfSnapshots(t, longPast(t))
	f := &fsm{machine: machine.NewMachine(), moved: func(bool) {}}
	if kept.restoreNewest(f, true) == nil {
		t.Fatal("the snapshot is not restored")
	}

	if err := os.RemoveAll(newestDir); err != nil {
		t.Fatal(err)
	}
	if commits := len(f.machine.History("", 0, 0)); commits != longPastRevisions {
		t.Errorf("the history has %d commits", commits)
	}
}

func TestDamageAfterTheStartEndsOnlyASingleCommand(t *testing.T) {
	t.Parallel()
	original := longPast(t)
	for _, brief := range []bool{true, false} {
		kept, newestDir, olderDir := copyOfSnapshots(t, original)
		f := &fsm{machine: machine.NewMachine(), moved: func(bool) {}}
		if kept.restoreNewest(f, brief) == nil {
			t.Fatal("the snapshot is not restored")
		}
		if err := flipInOldCommit(newestDir + "/state.bin"); err != nil {
			t.Fatal(err)
		}

		if ended := historyPanics(f.machine); ended != brief {
			t.Errorf("brief is %t: it has ended is %t", brief, ended)
		}
		if usesOlder := kept.newestMeta().ID == filepath.Base(olderDir); usesOlder != brief {
			t.Errorf("brief is %t: the next start uses the older snapshot is %t", brief, usesOlder)
		}
	}
}

func historyPanics(m *machine.Machine) (panics bool) {
	defer func() { panics = recover() != nil }()
	m.History("", 0, 0)
	return false
}

// copyOfSnapshots copies a log with two snapshots, and returns their directories.
func copyOfSnapshots(t *testing.T, original string) (kept *snapshots, newest, older string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "log")
	copyDir(t, original, dir)

	kept, err := snapshotsIn(dir)
	if err != nil {
		t.Fatal(err)
	}
	names, err := kept.names()
	if err != nil || len(names) != keepSnapshots {
		t.Fatalf("snapshots %q, %v", names, err)
	}
	return kept, filepath.Join(dir, snapshotDir, names[0]), filepath.Join(dir, snapshotDir, names[1])
}
